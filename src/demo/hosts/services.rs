//! The processes and cgroups of a simulated host, in the formats of the kernel. Under load, the shop's `java` process uses most of the
//! resources.

use super::CORES;
use super::figures::{Figures, MEMORY_KB};

/// One process in its own cgroup.
struct Service {
    pid: u32,
    program: &'static str,
    cgroup: &'static str,
    /// Its share of the CPU time that the host uses.
    cpu: f64,
    /// The memory of the process. It is `None` for the shop, which gets the rest of the memory in use.
    mib: Option<f64>,
}

impl Service {
    fn mib(&self, figures: &Figures) -> f64 {
        self.mib.unwrap_or(MEMORY_KB / 1024.0 * figures.memory - OTHERS_MIB)
    }
}

const SERVICES: [Service; 6] = [
    Service { pid: 1, program: "systemd", cgroup: "init.scope", cpu: 0.002, mib: Some(12.0) },
    Service { pid: 612, program: "sshd", cgroup: "system.slice/ssh.service", cpu: 0.004, mib: Some(9.0) },
    Service { pid: 640, program: "nginx", cgroup: "system.slice/nginx.service", cpu: 0.08, mib: Some(64.0) },
    Service {
        pid: 702,
        program: "postgres",
        cgroup: "system.slice/postgresql.service",
        cpu: 0.11,
        mib: Some(620.0),
    },
    Service { pid: 815, program: "java", cgroup: "system.slice/shop.service", cpu: 0.74, mib: None },
    Service { pid: 903, program: "redis-server", cgroup: "lxc.payload.cache", cpu: 0.03, mib: Some(210.0) },
];
/// The memory that the kernel and all services except the shop use.
const OTHERS_MIB: f64 = 1150.0;

/// The folders of the [`files`], relative to the host's directory.
pub(super) fn folders() -> impl Iterator<Item = String> {
    SERVICES
        .iter()
        .flat_map(|service| [format!("proc/{}", service.pid), format!("sys/fs/cgroup/{}", service.cgroup)])
}

/// The files of the processes and cgroups: their paths relative to the host's directory, and their content.
pub(super) fn files(figures: &Figures) -> impl Iterator<Item = (String, String)> {
    SERVICES.iter().flat_map(|service| {
        let Service { pid, program, cgroup, cpu, .. } = service;
        let seconds = figures.busy_total * f64::from(CORES) * cpu;
        let bytes = service.mib(figures) * 1024.0 * 1024.0;
        let ticks = seconds * 100.0;
        let pages = bytes / rustix::param::page_size() as f64;
        let stat = format!(
            "{pid} ({program}) S 1 {pid} {pid} 0 -1 4194560 0 0 0 0 {ticks:.0} 0 0 0 20 0 1 0 {pid} {bytes:.0} {pages:.0} 0\n"
        );
        [
            (format!("proc/{pid}/stat"), stat),
            (format!("sys/fs/cgroup/{cgroup}/cpu.stat"), format!("usage_usec {:.0}\n", seconds * 1e6)),
            (format!("sys/fs/cgroup/{cgroup}/memory.current"), format!("{bytes:.0}\n")),
        ]
    })
}

/// What the host's program `top` prints.
pub(super) fn top(figures: &Figures) -> String {
    let mut services = SERVICES.each_ref();
    services.sort_by(|one, other| other.mib(figures).total_cmp(&one.mib(figures)));
    format!(
        "   CPU     MEMORY PROCESSES      PID  PROGRAM\n{}",
        services.map(|service| top_row(service, figures)).concat()
    )
}

fn top_row(service: &Service, figures: &Figures) -> String {
    let percent = 100.0 * figures.busy * f64::from(CORES) * service.cpu;
    format!(
        "{percent:4.0} % {:6.0} MiB {:9} {:8}  {}\n",
        service.mib(figures),
        1,
        service.pid,
        service.program
    )
}
