//! The named measures, such as the CPU in use, as PromQL. `measures.txt` has their formulas.
//!
//! A formula may be corrected in any release. So it is never stored for a name, and no decision of `apply` depends on its text.

const CATALOGUE: &str = include_str!("measures.txt");

/// Replaces each `$name` of a measure by its formula, for all hosts and with mean rates over `window`.
pub fn expand(text: &str, window: &str) -> String {
    let mut text = text.to_string();
    // A formula names only earlier measures.
    for paragraph in CATALOGUE.rsplit("\n\n") {
        let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
        let Some(name) = lines.next().and_then(|head| head.split(' ').next()) else { continue };
        let formula = Vec::from_iter(lines).join("\n").replace("{$hosts}", "").replace("$hosts, ", "");
        text = text.replace(&format!("${name}"), formula.replace("$__rate_interval", window).trim_start());
    }
    text
}

/// The latest value of a measure on each host; that of its highest part, if it has several. A rate is that between the last two
/// readings within `window`.
pub fn latest(name: &str, window: &str) -> String {
    expand(&format!("max by (node) (${name})"), window).replace("rate(", "irate(")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_variable_is_left_in_a_formula() {
        assert_eq!(expand("$load > 4", "1m"), "node_load1 > 4");
        for name in ["cpu", "memory", "disk", "heap", "processors"] {
            assert!(!latest(name, "1m").contains('$'), "{name}");
        }
    }
}
