//! What a counter reads: its script, and the parsers for the output.

use rscaler_util::shell;

use crate::exclusions::Exclusions;
use crate::groups::{self, Group};
use crate::output::Output;
use crate::samples::Samples;
use crate::{Error, History, Log, Reading, compression, processes, text_files};

/// What is read besides the default groups, and what is left out.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Further groups. Unknown names are ignored.
    pub collect: Vec<String>,
    /// Groups that are not read.
    pub without: Vec<&'static str>,
    /// Names or patterns of systemd units that are reported even if they have not failed.
    pub units: Vec<String>,
    /// Names of programs whose processes are counted.
    pub processes: Vec<String>,
    /// The directory with text files, in place of the usual ones.
    pub textfile_directory: Option<String>,
    /// Regular expressions for disks and network devices that are left out.
    pub exclude_devices: Vec<String>,
    /// Regular expressions for mount points that are left out.
    pub exclude_mounts: Vec<String>,
    /// Whether the devices and mounts of containers are left out.
    pub excludes_containers: bool,
    /// The logs whose matching lines are counted.
    pub logs: Vec<Log>,
}

/// The [`Options`] in a compiled form that is reused for many readings.
#[derive(Debug)]
pub struct Plan {
    pub(crate) options: Options,
    pub(crate) exclusions: Exclusions,
    groups: Vec<&'static Group>,
    /// The fixed text at the beginning of each script. The next field holds the text at its end.
    beginning: String,
    end: String,
}

impl Plan {
    /// Compiles the patterns and prepares the script. A list of exclusions that contains an invalid pattern excludes nothing.
    pub fn new(options: Options) -> Plan {
        let exclusions = Exclusions::new(&options);
        let groups: Vec<_> =
            groups::chosen(&options.collect).filter(|group| !options.without.contains(&group.name)).collect();
        let beginning = beginning(&groups, &options);
        let file_systems = code(include_str!("filesystem.sh"));
        let end =
            format!("excluded={}\n{file_systems}{}", shell::quote(&exclusions.on_host), compression::END);
        Plan { options, exclusions, groups, beginning, end }
    }

    pub(crate) fn of_groups(collect: &[&str]) -> Plan {
        Plan::new(Options {
            collect: collect.iter().map(ToString::to_string).collect(),
            ..Options::default()
        })
    }

    fn has(&self, group: &str) -> bool {
        self.groups.iter().any(|chosen| chosen.name == group)
    }

    /// Returns the script for a host that has no earlier readings.
    pub fn script(&self) -> String {
        self.next_script(&History::default(), 0)
    }

    /// Returns the POSIX shell script for the next reading. On systems other than Linux it also exits with 0, and [`Plan::read`] reports
    /// the error.
    pub fn next_script(&self, history: &History, now_ms: i64) -> String {
        let mut script = String::with_capacity(16 << 10);
        script += &self.beginning;
        if self.has("systemd") {
            history.units.commands(&self.options, now_ms, &mut script);
        }
        if self.has("programs") || self.has("cgroups") {
            history.usage.commands(self.has("cgroups"), now_ms, &mut script);
        }
        history.logs.commands(&self.options.logs, &mut script);
        history.mounts.commands(now_ms, &mut script);
        script + &self.end
    }

    /// Parses what [`Plan::script`] printed.
    ///
    /// # Errors
    /// Those of [`Plan::read`].
    pub fn parse(&self, output: &[u8]) -> Result<Reading, Error> {
        self.read(output, &mut History::default(), 0)
    }

    /// Parses what the [`Plan::next_script`] for the same history and time printed. What the host lacks is left out.
    ///
    /// # Errors
    /// If the host is not Linux, or the output is too long or incomplete. The history is then unchanged.
    pub fn read(&self, output: &[u8], history: &mut History, now_ms: i64) -> Result<Reading, Error> {
        let output = &*compression::inflate(output)?;
        // `from_utf8` is tried first, because it is several times faster than the lossy conversion.
        let text = str::from_utf8(output).map_or_else(|_| String::from_utf8_lossy(output), Into::into);
        let output = Output::split(&text)?;
        let mut samples = Samples::new(&self.exclusions);
        history.usage.read(&output, self.has("cgroups"), now_ms);
        history.mounts.read(output.statfs, now_ms);
        for group in &self.groups {
            samples.group(group.name, |samples| match group.name {
                "systemd" => history.units.read(&output, &self.options, now_ms, samples),
                "programs" => history.usage.report_programs(samples),
                "cgroups" => history.usage.report_cgroups(now_ms, samples),
                _ => {
                    (group.parse)(&output, samples);
                    if output.under("silent/").any(|(name, _)| name == group.name) {
                        samples.fail_group();
                    }
                }
            });
        }
        if output.section("systemd").is_none() && !self.options.units.is_empty() {
            let why =
                "`units` are not watched: the host runs no systemd, or the counter drops `node_systemd_*`";
            samples.warn(why.into());
        }
        let mut positions = Vec::new();
        if !self.options.logs.is_empty() {
            samples
                .group("logs", |samples| positions = history.logs.read(&output, &self.options.logs, samples));
        }
        if !self.options.processes.is_empty() {
            samples
                .group("namedprocess", |samples| processes::parse(&output, &self.options.processes, samples));
        }
        for (group, _) in output.under("silent/").filter(|(name, _)| crate::EXTRA_GROUPS.contains(name)) {
            samples.warn(format!("the files of the group `{group}` did not answer within 2 s"));
        }
        Ok(Reading { positions, ..samples.finish() })
    }
}

/// The part of the script that is the same for each reading, apart from the file systems.
fn beginning(groups: &[&Group], options: &Options) -> String {
    let (slow, quick): (Vec<&Group>, Vec<&Group>) = groups.iter().partition(|group| group.may_block);
    let mut files: Vec<&str> = quick.iter().flat_map(|group| group.files.split_whitespace()).collect();
    files.sort_unstable();
    files.dedup();
    let mut script = code(include_str!("begin.sh"));
    let mut print_files = format!("head -n 50000 {}\n", files.join(" "));
    print_files.extend(groups.iter().map(|group| code(group.excerpts)));
    if !slow.is_empty() {
        // The files that can't block are read first and printed later. If they were read after waiting for a driver, rates would be wrong.
        script += &format!("quick=$({print_files})\n");
        print_files = "printf '%s\\n' \"$quick\"\n".to_string();
        script += &code(include_str!("apart.sh"));
    }
    for group in slow {
        let files: Vec<_> = group.files.split_whitespace().collect();
        script += &format!("apart {} {}\n", group.name, files.join(" "));
    }
    script += compression::BEGIN;
    script += &print_files;
    if options.textfile_directory.is_some() || options.logs.iter().any(|log| !log.file.is_empty()) {
        script += &code(include_str!("hung_paths.sh"));
    }
    for group in groups {
        script += &code(group.commands);
        if group.name == "textfile" {
            script += &text_files::command(options);
        }
    }
    script + &processes::commands(&options.processes)
}

/// Shell code without its comments and indentation, because the host parses it for each reading.
pub(crate) fn code(source: &str) -> String {
    let lines = source.lines().map(str::trim_start).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| [line, "\n"]).collect()
}

pub(crate) fn words(texts: impl Iterator<Item = impl AsRef<str>>) -> String {
    texts.map(|text| shell::quote(text.as_ref())).collect::<Vec<_>>().join(" ")
}
