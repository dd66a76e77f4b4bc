//! Rewrites the different spellings of a crontab into the one form that [`Cron`](super::Cron) reads. Only that form is
//! stored, so that a leader of any release can compute the times.

const NICKNAMES: [(&str, &str); 7] = [
    ("@hourly", "0 * * * *"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@weekly", "0 0 * * 0"),
    ("@monthly", "0 0 1 * *"),
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
];
const MONTHS: &str = "january february march april may june july august september october november december";
const WEEKDAYS: &str = "sunday monday tuesday wednesday thursday friday saturday";
/// Longer texts are not rewritten, which bounds the work here. They are refused later, and no real crontab is this long.
const BYTES_MAX: usize = 1024;

/// A field of a crontab. Its values are cyclic: the first one follows the last one.
struct Field {
    first: usize,
    count: usize,
    /// The names of the values, with spaces between them.
    names: &'static str,
}

const FIELDS: [Field; 5] = [
    Field { first: 0, count: 60, names: "" },
    Field { first: 0, count: 24, names: "" },
    Field { first: 1, count: 31, names: "" },
    Field { first: 1, count: 12, names: MONTHS },
    Field { first: 0, count: 7, names: WEEKDAYS },
];

/// The text begins with `@`, but is none of the known nicknames.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("give five fields, such as `0 7 * * 1-5`, or one of {}", nicknames())]
pub(crate) struct UnknownNickname;

fn nicknames() -> String {
    NICKNAMES.map(|(nickname, _)| nickname).join(", ")
}

/// Writes out nicknames, `?`, a step of a whole hour or day, and ranges that wrap, and shortens names to three letters. Any other
/// text is returned as it is.
pub(crate) fn normalize(times: &str) -> Result<String, UnknownNickname> {
    if times.trim_start().starts_with('@') {
        let found = NICKNAMES.iter().find(|(nickname, _)| nickname.eq_ignore_ascii_case(times.trim()));
        return found.map(|(_, fields)| (*fields).to_string()).ok_or(UnknownNickname);
    }
    let given: Vec<&str> = times.split_whitespace().take(FIELDS.len() + 1).collect();
    if given.len() != FIELDS.len() || times.len() > BYTES_MAX {
        return Ok(times.to_string());
    }
    let fields: Vec<String> = FIELDS.iter().zip(&given).map(|(field, text)| field.normalize(text)).collect();
    Ok(if fields == given { times.to_string() } else { fields.join(" ") })
}

impl Field {
    fn normalize(&self, list: &str) -> String {
        match (list, self.count) {
            ("?", 31 | 7) => return "*".to_string(),
            ("*/60", 60) | ("*/24", 24) => return "0".to_string(),
            _ => {}
        }
        let items = list.split(',').map(|item| {
            let item: String = item.split_inclusive(['-', '/', '#']).map(|part| self.shorten(part)).collect();
            self.unwrap_range(&item).unwrap_or(item)
        });
        items.collect::<Vec<_>>().join(",")
    }

    /// Shortens the name at the start of `part` to three letters: `Monday-` becomes `Mon-`, and `thurs` becomes `thu`.
    fn shorten(&self, part: &str) -> String {
        let (word, rest) = part.split_at(part.bytes().take_while(u8::is_ascii_alphabetic).count());
        // `friL` and `JUL` are left alone: no name begins with the first, and the second is short.
        if self.position(word).is_some() { format!("{}{rest}", &word[..3]) } else { part.to_string() }
    }

    /// Returns the position of the name that begins with `word`. The word must have at least three letters.
    fn position(&self, word: &str) -> Option<usize> {
        let word = word.to_ascii_lowercase();
        self.names.split(' ').position(|name| word.len() >= 3 && name.starts_with(&word))
    }

    /// Returns the position of a name or a number. Sunday may also be written as 7, which is its position in the next week.
    fn value(&self, text: &str) -> Option<usize> {
        let end = self.count + usize::from(self.names == WEEKDAYS);
        let value = self.position(text).or_else(|| text.parse::<usize>().ok()?.checked_sub(self.first));
        value.filter(|value| *value < end)
    }

    /// Lists the values of a range that wraps around, such as `fri-mon` or `22-4/2`. Returns `None` for any other item.
    fn unwrap_range(&self, item: &str) -> Option<String> {
        let (range, step) = item.split_once('/').unwrap_or((item, "1"));
        let (from, to) = range.split_once('-')?;
        let start = self.value(from)?;
        let end = self.value(to)?;
        let step = step.parse::<usize>().ok()?;
        // Months differ in length, so it is not clear where a step across their end lands.
        if start <= end || step == 0 || (step > 1 && self.count == 31) {
            return None;
        }
        let uses_names = self.position(from).is_some();
        let values =
            (start..=end + self.count).step_by(step).map(|value| self.spell(value % self.count, uses_names));
        Some(values.collect::<Vec<_>>().join(","))
    }

    fn spell(&self, value: usize, uses_names: bool) -> String {
        match self.names.split(' ').nth(value) {
            Some(name) if uses_names => name[..3].to_string(),
            _ => (value + self.first).to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cron::Cron;

    #[test]
    fn times_are_stored_as_every_release_reads_them() {
        for (typed, stored) in NICKNAMES.into_iter().chain([
            (" @Daily ", "0 0 * * *"),
            ("0 3 * * sat-sun", "0 3 * * sat,sun"),
            ("0 3 * * FRI-MON,wed", "0 3 * * fri,sat,sun,mon,wed"),
            ("0 3 * * mon-sun/2", "0 3 * * mon,wed,fri,sun"),
            ("0 3 * * 6-0", "0 3 * * 6,0"),
            ("0 3 * * 7-2", "0 3 * * 0,1,2"),
            ("0 3 1 nov-feb *", "0 3 1 nov,dec,jan,feb *"),
            ("0 3 30-2 12-1 *", "0 3 30,31,1,2 12,1 *"),
            ("58-1 22-4/2 * * *", "58,59,0,1 22,0,2,4 * * *"),
            ("0 3 * January,sept Monday-Thurs", "0 3 * Jan,sep Mon-Thu"),
            ("0 3 * * Saturday-Sunday", "0 3 * * sat,sun"),
            ("0 3 * * tuesday#2", "0 3 * * tue#2"),
            ("0  3 L JUL friL", "0  3 L JUL friL"),
            ("*/5 9-17 * * 0-7", "*/5 9-17 * * 0-7"),
            ("*/60 */24 * * *", "0 0 * * *"),
            ("*/24 3 ? * mon", "*/24 3 * * mon"),
            ("0 3 L * ?", "0 3 L * *"),
            ("0 3 * * sun-sun", "0 3 * * sun-sun"),
        ]) {
            assert_eq!(normalize(typed).as_deref(), Ok(stored), "{typed}");
            assert!(Cron::new(stored, "UTC").is_ok(), "{stored}");
        }
    }

    #[test]
    fn unclear_times_are_refused() {
        for typed in ["@reboot", "@every 5m", "@daily 3"] {
            assert!(normalize(typed).is_err_and(|error| error.to_string().contains("@hourly")), "{typed}");
        }
        for typed in ["0 3 28-4/2 * *", "0 24-2 * * *", "0 3 * * sa-su", "0 3 * * sat-sun/0", "0 0 3 * * *"] {
            assert!(normalize(typed).is_ok_and(|stored| Cron::new(&stored, "UTC").is_err()), "{typed}");
        }
    }
}
