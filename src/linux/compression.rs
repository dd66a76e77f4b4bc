//! Compresses the script's output with the host's `gzip`, if it has one.
//!
//! This leaves about a third of the bytes, and sends them in one packet instead of one for each program. SSH's own compression is not
//! used, because it would cost the peer 300 kB of memory for each connection.

use std::borrow::Cow;
use std::io::Read;

use flate2::bufread::GzDecoder;
use memchr::memmem;

use crate::output::LAST_LINE;
use crate::{Error, OUTPUT_BYTES_MAX};

/// The script compresses what it prints between this and [`END`]. `gzip` waits for all processes that hold its input open, so a process
/// that may hang and ignore signals must not inherit this output.
pub(crate) const BEGIN: &str = "sections() {\n";
pub(crate) const END: &str = "}
unset GZIP
command -v gzip >/dev/null && sections | gzip -1 || sections
exit 0
";

/// The first bytes of a gzip file (RFC 1952).
const MAGIC: &[u8] = b"\x1f\x8b\x08";

/// Decompresses the output. If the compressed part is damaged, it is left out.
pub(crate) fn inflate(output: &[u8]) -> Result<Cow<'_, [u8]>, Error> {
    // Output with a plain last line is not searched for the gzip header, because a text file in it may contain those bytes.
    let is_plain = output.ends_with(LAST_LINE.as_bytes());
    let mut inflated = Cow::from(output);
    if !is_plain && let Some(start) = memmem::find(output, MAGIC) {
        let mut text = Vec::with_capacity(16 << 10);
        text.extend_from_slice(&output[..start]);
        let mut decoder = GzDecoder::new(&output[start..]).take(OUTPUT_BYTES_MAX as u64 + 1);
        if decoder.read_to_end(&mut text).is_err() {
            text.truncate(start);
        }
        inflated = text.into();
    }
    if output.len().max(inflated.len()) > OUTPUT_BYTES_MAX { Err(Error::TooLarge) } else { Ok(inflated) }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;
    use crate::testing::{Shell, by_selector, server};
    use crate::{Options, Plan, parse};

    const SYSTEM: &[u8] = b"\n==> system <==\nLinux\n";

    fn compressed(text: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(SYSTEM.to_vec(), Compression::fast());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    #[ignore = "needs busybox"]
    fn a_host_without_a_working_gzip_gives_the_same_series_in_more_bytes() {
        let root = server();
        let shell = Shell::new("busybox").unwrap();
        let script = Plan::of_groups(&[]).script();
        let small = shell.run_as_sent(root.path(), &script);
        std::fs::remove_file(shell.bin.path().join("gzip")).unwrap();
        // Debian's BusyBox finds its own programs without links.
        let plain = shell.run_as_sent(root.path(), &script.replace("command -v gzip", "command -v no-gzip"));
        assert!(small.len() < plain.len() * 2 / 3, "{} of {}", small.len(), plain.len());
        let series = |output: &[u8]| Vec::from_iter(by_selector(&parse(output, &[]).unwrap()).into_keys());
        assert_eq!(series(&small), series(&plain));
        let after_failure = shell.run_as_sent(root.path(), &script.replace("gzip -1", "false"));
        assert_eq!(series(&after_failure), series(&plain));
    }

    #[test]
    fn a_reading_does_not_count_its_own_gzip() {
        let shell = Shell::new("sh").unwrap();
        let root = server();
        let enter = |pid, parent| {
            format!("mkdir proc/{pid}; echo {pid} '(gzip) S' {parent} $(seq 30) >proc/{pid}/stat")
        };
        let own = enter(901, "$PPID");
        let other = enter(902, "1");
        shell.install("gzip", &format!("{own}; {other}; : >entered; exec /bin/gzip"));
        shell.install("cat", r#"until [ -e entered ]; do sleep 0.01; done; exec /bin/cat proc/[0-9]*/stat"#);
        let plan = Plan::new(Options { processes: vec!["gzip".into()], ..Options::default() });
        let values = by_selector(&plan.parse(&shell.run(root.path(), &plan)).unwrap());
        assert_eq!(values[r#"namedprocess_namegroup_num_procs{groupname="gzip"}"#], 1.0);
    }

    #[test]
    fn what_grows_too_large_or_is_damaged_is_no_reading() {
        assert_eq!(parse(&compressed(&vec![b'x'; OUTPUT_BYTES_MAX]), &[]), Err(Error::TooLarge));
        let mut output = compressed(b"==> proc/stat <==\nctxt 1\n\n==> statfs <==\n//end\n");
        assert!(parse(&output, &[]).is_ok());
        assert_eq!(parse(&output[..output.len() - 1], &[]), Err(Error::Incomplete));
        let checksum = output.len() - 8;
        output[checksum] ^= 1;
        assert_eq!(parse(&output, &[]), Err(Error::Incomplete));
    }

    #[test]
    fn a_gzip_file_among_the_text_files_of_a_plain_output_stays_as_it_is() {
        let output = [&compressed(b"node_a 1\n"), LAST_LINE.as_bytes()].concat();
        assert_eq!(inflate(&output).unwrap(), output);
    }
}
