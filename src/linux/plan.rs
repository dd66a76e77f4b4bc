//! What a counter reads: its script, and the parsers for the output.

use crate::exclusions::Exclusions;
use crate::groups::{self, Group};
use crate::output::Output;
use crate::samples::Samples;
use crate::{Error, OUTPUT_BYTES_MAX, Reading, processes, systemd, text_files};

/// What is read besides the default groups, and what is left out.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Further groups. Unknown names are ignored.
    pub collect: Vec<String>,
    /// Groups that are not read.
    pub without: Vec<&'static str>,
    /// Names or patterns of systemd units that are read also while they have not failed.
    pub units: Vec<String>,
    /// Names of programs whose processes are counted.
    pub processes: Vec<String>,
    /// The directory with text files, in place of the usual ones.
    pub textfile_directory: Option<String>,
    /// Regular expressions for disks and network devices that are left out.
    pub exclude_devices: Vec<String>,
    /// The same for mount points.
    pub exclude_mounts: Vec<String>,
    /// Whether the devices and mounts of containers are left out.
    pub excludes_containers: bool,
}

/// [`Options`], ready for many readings.
#[derive(Debug)]
pub struct Plan {
    pub(crate) options: Options,
    pub(crate) exclusions: Exclusions,
}

impl Plan {
    /// Compiles the patterns. A list with a wrong one excludes nothing.
    pub fn new(options: Options) -> Plan {
        Plan { exclusions: Exclusions::new(&options), options }
    }

    pub(crate) fn of_groups(collect: &[&str]) -> Plan {
        Plan::new(Options {
            collect: collect.iter().map(ToString::to_string).collect(),
            ..Options::default()
        })
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = &'static Group> {
        groups::chosen(&self.options.collect).filter(|group| !self.options.without.contains(&group.name))
    }

    /// The POSIX shell script. It exits with 0 also on other systems, and leaves the message to [`Plan::parse`].
    pub fn script(&self) -> String {
        let (slow, quick): (Vec<_>, Vec<_>) = self.groups().partition(|group| group.may_block);
        let mut files: Vec<&str> = quick.iter().flat_map(|group| group.files.split_whitespace()).collect();
        files.sort_unstable();
        files.dedup();
        let mut script = code(include_str!("begin.sh"));
        script += &format!("head -n 50000 {}\n", files.join(" "));
        script.extend(slow.first().map(|_| code(include_str!("apart.sh"))));
        for group in slow {
            let files: Vec<_> = group.files.split_whitespace().collect();
            script += &format!("apart {} {}\n", group.name, files.join(" "));
        }
        for group in self.groups() {
            script += &code(group.commands);
            script += &match group.name {
                "systemd" => format!("systemd {}\n", words(self.options.units.iter())),
                "textfile" => format!("text_files {}\n", text_files::patterns(&self.options)),
                _ => String::new(),
            };
        }
        script += &processes::commands(&self.options.processes);
        script += &format!("excluded={}\n", quoted(&self.exclusions.on_host));
        script + &code(include_str!("filesystem.sh"))
    }

    /// Parses what the script printed. What the host lacks is left out.
    ///
    /// # Errors
    /// If the host is not Linux, or the output is too long or incomplete.
    pub fn parse(&self, output: &[u8]) -> Result<Reading, Error> {
        if output.len() > OUTPUT_BYTES_MAX {
            return Err(Error::TooLarge);
        }
        // The strict check is several times quicker.
        let text = str::from_utf8(output).map_or_else(|_| String::from_utf8_lossy(output), Into::into);
        let output = Output::split(&text)?;
        let mut samples = Samples::new(&self.exclusions);
        for group in self.groups() {
            samples.group(group.name, |samples| (group.parse)(&output, samples));
        }
        systemd::check_patterns(&output, &self.options.units, &mut samples);
        if !self.options.processes.is_empty() {
            samples
                .group("namedprocess", |samples| processes::parse(&output, &self.options.processes, samples));
        }
        for (group, _) in output.under("silent/").filter(|(name, _)| crate::EXTRA_GROUPS.contains(name)) {
            samples.trouble(format!("the files of the group `{group}` did not answer within 2 s"));
        }
        Ok(samples.finish())
    }
}

/// Shell code without its comments and indentation, because it is sent for each reading.
fn code(source: &str) -> String {
    let lines = source.lines().map(str::trim_start).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| [line, "\n"]).collect()
}

/// One word of the shell.
pub(crate) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

pub(crate) fn words(texts: impl Iterator<Item = impl AsRef<str>>) -> String {
    texts.map(|text| quoted(text.as_ref())).collect::<Vec<_>>().join(" ")
}
