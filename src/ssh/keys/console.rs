//! The host keys that a machine prints on its console.

use russh::keys::PublicKey;

/// The keys in the last block that cloud-init has printed, if that is complete. Lines may begin with the time or a program's name.
pub fn keys_on_console(console: &str) -> Option<Vec<String>> {
    let (_, after) = console.rsplit_once("-----BEGIN SSH HOST KEY KEYS-----")?;
    let (block, _) = after.split_once("-----END SSH HOST KEY KEYS-----")?;
    let words: Vec<&str> = block.split_whitespace().collect();
    let pairs = words.windows(2).map(|pair| pair.join(" "));
    let keys: Vec<String> = pairs.filter(|pair| PublicKey::from_openssh(pair).is_ok()).collect();
    (!keys.is_empty()).then_some(keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_in_a_complete_block_count() {
        let key = format!("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{}", "A".repeat(43));
        let begun = format!(
            "authorized: {key}\r\n-----BEGIN SSH HOST KEY KEYS-----\r\n[9.1] ec2: {key} root@web\r\n"
        );
        assert_eq!(keys_on_console(&begun), None);
        let complete = begun + "ssh-rsa broken\r\n-----END SSH HOST KEY KEYS-----\r\n";
        assert_eq!(keys_on_console(&complete), Some(vec![key]));
    }
}
