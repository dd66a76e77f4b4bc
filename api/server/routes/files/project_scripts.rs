//! Finds the files of a project that look like scripts, so that the web page can offer them. No run depends on this.

use std::io::{self, Read};
use std::path::Path;

/// Only this many bytes at the start of a file are examined.
const START_BYTES: u64 = 16 << 10;
/// Files below these directories are parts of something larger, such as an Ansible role or a Puppet module.
const PARTS: [&str; 7] =
    ["roles", "ansible_collections", "molecule", "modules", "site-modules", "site", "spec"];

/// The type of action that could run this file.
pub(crate) fn tool_of(path: &Path, content: &mut dyn Read) -> io::Result<Option<&'static str>> {
    let ending = path.extension().and_then(|ending| ending.to_str()).unwrap_or_default();
    let is_part = path.iter().any(|part| PARTS.iter().any(|name| part == *name));
    if path.ends_with("fabfile.py") || path.ends_with("fabfile/__init__.py") {
        return Ok(Some("fabric"));
    } else if is_part || !["yml", "yaml", "pp"].contains(&ending) {
        return Ok(None);
    }
    let mut start = Vec::new();
    content.take(START_BYTES).read_to_end(&mut start)?;
    let start = rscaler_util::text::decode_lossy(&start);
    if ending == "pp" {
        let only_defines = start.lines().any(|line| {
            line.starts_with("define ")
                || line.strip_prefix("class ").is_some_and(|rest| !rest.starts_with('{'))
        });
        return Ok((has_line_starting_with(&start, &["node "]) || !only_defines).then_some("puppet"));
    }
    let plays = [
        "- hosts:",
        "  hosts:",
        "- import_playbook:",
        "  import_playbook:",
        "- ansible.builtin.import_playbook:",
    ];
    // An inventory also has `hosts`, but unlike a playbook it is not a YAML list.
    Ok((has_line_starting_with(&start, &["- "]) && has_line_starting_with(&start, &plays))
        .then_some("ansible"))
}

fn has_line_starting_with(text: &str, beginnings: &[&str]) -> bool {
    text.lines().any(|line| beginnings.iter().any(|beginning| line.starts_with(beginning)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn playbooks_and_manifests_are_distinguished_from_their_parts() {
        for (path, text, tool) in [
            ("ops/fabfile/__init__.py", "", Some("fabric")),
            ("site.yml", "---\n- name: All\n  hosts: web\n", Some("ansible")),
            ("hosts.yml", "all:\n  hosts:\n    web01:\n", None),
            ("roles/web/tests/test.yml", "- hosts: all\n", None),
            ("manifests/site.pp", "class { 'ntp': }\n", Some("puppet")),
            ("manifests/init.pp", "class shop {\n}\n", None),
        ] {
            assert_eq!(tool_of(path.as_ref(), &mut text.as_bytes()).unwrap(), tool, "{path}");
        }
    }
}
