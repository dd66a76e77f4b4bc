//! Separates the data lines that are meant for this peer from the rest of a program's output, which is for users.

/// A longer line is treated as ordinary output, even if it has the prefix.
const LINE_BYTES_MAX: usize = 1 << 20;

/// Finds the lines that begin with a prefix.
pub(super) struct DataLines {
    prefix: &'static [u8],
    /// The beginning of a line that may have the prefix.
    held: Vec<u8>,
    is_mid_line: bool,
    /// The lines that were found, without the prefix. Earlier lines are dropped if the total exceeds the size limit of one line.
    pub(super) found: Vec<u8>,
}

impl DataLines {
    pub(super) fn new(prefix: &'static str) -> DataLines {
        DataLines { prefix: prefix.as_bytes(), held: Vec::new(), is_mid_line: false, found: Vec::new() }
    }

    /// The part of a whole output that is for people.
    pub(super) fn strip(&self, output: &[u8]) -> Vec<u8> {
        let lines = output.split_inclusive(|byte| *byte == b'\n');
        lines.filter(|line| !line.starts_with(self.prefix)).flatten().copied().collect()
    }

    /// Returns the part of the output that is for people.
    pub(super) fn take(&mut self, output: &[u8]) -> Vec<u8> {
        let mut rest = Vec::new();
        for piece in output.split_inclusive(|byte| *byte == b'\n') {
            let ends = piece.ends_with(b"\n");
            if self.is_mid_line {
                rest.extend_from_slice(piece);
                self.is_mid_line = !ends;
                continue;
            }
            self.held.extend_from_slice(piece);
            let may_be = self.held.starts_with(self.prefix) || self.prefix.starts_with(&self.held);
            if !may_be || self.held.len() > LINE_BYTES_MAX {
                rest.append(&mut self.held);
                self.is_mid_line = !ends;
            } else if ends {
                rest.extend(self.end());
            }
        }
        rest
    }

    /// Ends the current line. Returns it if it is ordinary output and not a data line.
    pub(super) fn end(&mut self) -> Vec<u8> {
        let line = std::mem::take(&mut self.held);
        match line.strip_prefix(self.prefix) {
            Some(data) => {
                if self.found.len() + data.len() > LINE_BYTES_MAX {
                    self.found.clear();
                }
                self.found.extend_from_slice(data);
                Vec::new()
            }
            None => line,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn lines_with_data_are_found_wherever_the_output_was_cut(cuts in proptest::collection::vec(0usize..60, 0..6)) {
            let output = b"da\ndata: 1\nno data: 2\n\ndata:\nlast\ndata: 3\ndat";
            let mut cuts: Vec<usize> = cuts.into_iter().map(|cut| cut.min(output.len())).collect();
            cuts.extend([0, output.len()]);
            cuts.sort_unstable();
            let mut lines = DataLines::new("data: ");
            let mut rest: Vec<u8> = cuts.windows(2).flat_map(|cut| lines.take(&output[cut[0]..cut[1]])).collect();
            rest.extend(lines.end());
            prop_assert_eq!(String::from_utf8_lossy(&rest), "da\nno data: 2\n\ndata:\nlast\ndat");
            prop_assert_eq!(lines.found, b"1\n3\n".to_vec());
        }
    }
}
