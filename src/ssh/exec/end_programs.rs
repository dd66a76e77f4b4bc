//! Builds the script that ends a command, or all programs of a connection, with every process that they have started.

use std::time::Duration;

use super::super::quote::{BOOT, word};
use super::super::secret::Secret;

/// The script looks for the processes after each of these pauses, and then once a second. Most end at once.
const FIRST_PAUSES_MS: [u64; 4] = [50, 150, 300, 500];

/// The script for the command with this process `group`, or else for all other programs of the script's connection.
pub(crate) fn script(group: Option<u32>, grace: Duration, sudo_password: Option<&Secret>) -> String {
    let mut left = grace;
    let pauses = FIRST_PAUSES_MS.into_iter().chain(std::iter::repeat(1000)).map_while(|millis| {
        let pause = Duration::from_millis(millis).min(left);
        left -= pause;
        (!pause.is_zero()).then(|| pause.as_secs_f64().to_string())
    });
    format!(
        "group={} shell={} pauses={} password={}\n{}",
        group.map(|group| group.to_string()).unwrap_or_default(),
        word(&format!("sh -c {BOOT}")),
        word(&pauses.collect::<Vec<_>>().join(" ")),
        word(sudo_password.map_or("", |password| password.expose())),
        include_str!("end_programs.sh"),
    )
}
