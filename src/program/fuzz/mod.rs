//! Fuzz targets for the code that parses the output of managed hosts, and what SSH clients send to a gateway. See
//! `tests/fuzz`; `rscaler_replication::testing::fuzz` has the targets of that package.
#![allow(clippy::unwrap_used)]

mod parsers;

use rscaler_collectors::parse;
use rscaler_collectors::parse::{INSTANCE_BYTES_MAX, INSTANCES_MAX, Parse, Printed};

/// The targets of this package.
pub const TARGETS: &[rscaler_codec::fuzz::Target] = &[
    ("command_output", rscaler_executors::fuzz_output),
    ("linux", parsers::linux),
    ("parse_forms", parse_forms),
    ("promql", parsers::promql),
    ("scrapes", parsers::scrapes),
    ("shell_output", rscaler_ssh::fuzz_shell),
    ("ssh_keys", rscaler_ssh::fuzz_keys),
    ("ssh_server", rscaler_gateway::fuzz_server),
    ("yaml", parsers::yaml),
];

/// Runs the target with this name.
pub fn run(name: &str, data: &[u8]) {
    let target = TARGETS.iter().find(|(other, _)| *other == name);
    target.expect("fuzzers name targets that there are").1(data);
}

/// The first byte selects the form, the second is the exit code. For `regex`, a pattern follows, up to the first zero byte.
fn parse_forms(data: &[u8]) {
    let Some((&[form, exit], rest)) = data.split_first_chunk() else { return };
    let (form, stdout) = match form % 6 {
        0 => (Parse::Number, rest),
        1 => (Parse::Pairs, rest),
        2 => (Parse::Json, rest),
        3 => (Parse::Nagios, rest),
        4 => (Parse::Prometheus, rest),
        _ => {
            let end = rest.iter().position(|byte| *byte == 0).unwrap_or(rest.len());
            let Ok(pattern) = std::str::from_utf8(&rest[..end]) else { return };
            let Ok(form) = Parse::pattern(pattern) else { return };
            (form, rest.get(end + 1..).unwrap_or_default())
        }
    };
    let output = Printed { stdout, exit_code: (exit < 128).then(|| i32::from(exit)) };
    match parse::parse(&form, &output) {
        Ok(parsed) => {
            assert!(parsed.readings.len() <= INSTANCES_MAX);
            for reading in &parsed.readings {
                assert!(reading.instance.as_ref().is_none_or(|name| name.len() <= INSTANCE_BYTES_MAX));
            }
            assert!(parsed.warnings.shown.iter().map(String::len).sum::<usize>() <= 16 << 10);
        }
        Err(error) => assert!(error.to_string().len() <= 4096, "{error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_fuzzers_begin_with_and_what_they_found_harms_nobody() {
        rscaler_codec::fuzz::replay(TARGETS);
    }

    #[test]
    fn every_target_has_its_fuzzer() {
        let manifest = include_str!("../../../tests/fuzz/Cargo.toml");
        let all = [
            ("program", TARGETS),
            ("raft", rscaler_replication::testing::fuzz::TARGETS),
            ("api", rscaler_server::fuzz::TARGETS),
        ];
        let all: Vec<_> =
            all.iter().flat_map(|(folder, all)| all.iter().map(move |(name, _)| (folder, name))).collect();
        for (folder, name) in &all {
            assert!(
                manifest.contains(&format!("name = \"{name}\"\npath = \"targets/{folder}/{name}.rs\"")),
                "{name}"
            );
        }
        assert_eq!(manifest.matches("[[bin]]").count(), all.len());
    }
}
