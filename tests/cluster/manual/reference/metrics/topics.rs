//! Splits a text file that describes metrics into its topics.

/// A line `## NAME | TEXT`, with the lines below it.
pub(super) struct Topic<'a> {
    pub(super) name: &'a str,
    pub(super) text: &'a str,
    pub(super) lines: Vec<&'a str>,
}

/// Returns the topics in the order of the file. A heading without a text continues the earlier topic of that name. Other lines that begin
/// with `#` are comments.
pub(super) fn parse(file: &str) -> Vec<Topic<'_>> {
    let mut topics: Vec<Topic> = Vec::new();
    let mut current = None;
    for line in file.lines() {
        if let Some(heading) = line.strip_prefix("## ") {
            if let Some((name, text)) = heading.split_once(" | ") {
                current = Some(topics.len());
                topics.push(Topic { name, text, lines: Vec::new() });
            } else {
                current = topics.iter().position(|topic| topic.name == heading);
            }
        } else if !line.starts_with('#') {
            let position = current.unwrap_or_else(|| panic!("`{line}` belongs to no topic"));
            topics[position].lines.push(line);
        }
    }
    topics
}

impl Topic<'_> {
    /// The heading and the introduction of the topic on the page.
    pub(super) fn beginning(&self) -> String {
        format!("\n### {}\n\n{}\n", self.name, self.text)
    }
}
