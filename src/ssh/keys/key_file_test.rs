//! Tests with key files that ssh-keygen, openssl and puttygen write.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::run_in;

const PASSPHRASE: &str = "open-sesame";

/// A directory with the unencrypted keys `rsa`, `ecdsa` and `ed25519`.
struct Keys(tempfile::TempDir);

impl Keys {
    fn new() -> Keys {
        let keys = Keys(tempfile::tempdir().unwrap());
        run_in(
            keys.0.path(),
            "ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -f rsa; ssh-keygen -q -t ecdsa -m PEM -N '' -f ecdsa
            ssh-keygen -q -t ed25519 -N '' -f ed25519",
        );
        keys
    }

    /// The file `out` after `script` has run. The script gets a copy of the key `from` as `out`, and the passphrase as `$P`.
    fn convert(&self, from: &str, script: &str) -> String {
        run_in(
            self.0.path(),
            &format!("P={PASSPHRASE}; echo $P >phrase; cp {from} out; {script} >&2; cat out"),
        )
    }

    fn public(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.path().join(format!("{name}.pub"))).unwrap()
    }

    fn is(&self, name: &str, key: &PrivateKey) -> bool {
        keys::PublicKey::from_openssh(&self.public(name)).unwrap().key_data() == key.public_key().key_data()
    }
}

#[test]
#[ignore = "needs sshd, openssl, puttygen"]
fn encrypted_keys_open_with_their_passphrase_and_only_a_wrong_one_is_blamed() {
    let keys = Keys::new();
    let pkcs8 = |options: &str| format!("openssl pkcs8 -topk8 -in rsa -passout pass:$P -out out {options}");
    let traditional =
        |cipher: &str| format!("openssl rsa -in rsa -traditional -{cipher} -passout pass:$P -out out");
    let keygen = |options: &str| format!("ssh-keygen -p -N $P -a 1 -f out {options}");
    let putty =
        |options: &str| format!("puttygen ed25519 --new-passphrase phrase -o out --ppk-param {options}");
    for (from, script) in [
        ("rsa", traditional("des3")),
        ("rsa", traditional("aes128")),
        ("rsa", traditional("aes192")),
        ("rsa", traditional("aes256")),
        ("rsa", pkcs8("-v2 aes256")),
        ("rsa", pkcs8("-v2 des3")),
        ("rsa", pkcs8("-v2 aes128 -v2prf hmacWithSHA1")),
        ("rsa", pkcs8("-v2 aes192 -v2prf hmacWithSHA512")),
        ("rsa", pkcs8("-scrypt -scrypt_N 16")),
        ("ecdsa", keygen("-m PEM")),
        ("ecdsa", keygen("-m PKCS8")),
        ("ed25519", keygen("-Z aes256-cbc")),
        ("ed25519", keygen("-Z aes128-gcm@openssh.com")),
        ("ed25519", keygen("-Z chacha20-poly1305@openssh.com")),
        ("ed25519", putty("version=2")),
        ("ed25519", putty("version=3,memory=64,passes=1")),
    ] {
        let text = keys.convert(from, &script);
        let key = decode(&text, Some(PASSPHRASE)).unwrap_or_else(|error| panic!("{script}: {error}"));
        assert!(keys.is(from, &key), "{script}");
        assert_eq!(decode(&text, Some("closed")).err(), Some(KeyError::WrongPassphrase), "{script}");
        assert_eq!(decode(&text, None).err(), Some(KeyError::NoPassphrase), "{script}");
    }
}

#[test]
#[ignore = "needs sshd, openssl, puttygen"]
fn keys_are_read_as_editors_save_them_and_a_needless_passphrase_is_ignored() {
    let keys = Keys::new();
    for (from, script) in [
        ("rsa", "true"),
        ("ecdsa", "true"),
        ("ed25519", "true"),
        ("rsa", "openssl pkey -in rsa -out out"),
        ("ecdsa", "{ openssl ecparam -name prime256v1; cat ecdsa; } >out; true"),
        ("rsa", "puttygen rsa -o out"),
    ] {
        let text = keys.convert(from, script);
        let mut saved = vec![format!("{}\r\n", text.replace('\n', "\r\n")), text.trim_end().to_owned()];
        if !script.starts_with("puttygen") {
            saved.push(text.replace('\n', " \n  "));
        }
        for (number, text) in saved.iter().enumerate() {
            let key = decode(text, Some(PASSPHRASE))
                .unwrap_or_else(|error| panic!("{from}, {script}, {number}: {error}"));
            assert!(keys.is(from, &key), "{from}, {script}, {number}");
        }
    }
}

#[test]
#[ignore = "needs sshd, openssl"]
fn a_key_that_can_not_be_used_is_refused_for_its_true_cause() {
    let keys = Keys::new();
    let aes = "openssl rsa -in rsa -traditional -aes256 -passout pass:$P";
    // A real one needs the device. This is how its file begins.
    let fido = STANDARD.encode(
        b"openssh-key-v1\0\0\0\0\x04none\0\0\0\x04none\0\0\0\0\0\0\0\x01\0\0\0\x4a\0\0\0\x1ask-ssh-ed25519@openssh.com",
    );
    let table = [
        (
            keys.convert("rsa", "openssl rsa -in rsa -traditional -camellia128 -passout pass:$P -out out"),
            KeyError::Cipher,
        ),
        (
            keys.convert("rsa", "openssl pkcs8 -topk8 -in rsa -v1 PBE-SHA1-3DES -passout pass:$P -out out"),
            KeyError::Cipher,
        ),
        (keys.convert("ed25519", "ssh-keygen -p -N $P -a 1 -Z 3des-cbc -f out"), KeyError::Cipher),
        (keys.convert("rsa", &format!("{aes} | sed 9d >out; true")), KeyError::Damaged),
        (keys.convert("ed25519", "sed -i 4d out"), KeyError::Damaged),
        (keys.convert("rsa", "openssl genpkey -algorithm ed448 -out out"), KeyError::Kind),
        (keys.convert("rsa", "openssl ecparam -name secp256k1 -genkey -out out"), KeyError::Kind),
        (keys.convert("rsa", "openssl rsa -in rsa -pubout -out out"), KeyError::Public),
        (keys.public("ed25519"), KeyError::Public),
        (keys.convert("ed25519", "true").replace('\n', " "), KeyError::OneLine),
        (keys.convert("ed25519", "true").replace('\n', "\\n"), KeyError::OneLine),
        (
            format!("-----BEGIN OPENSSH PRIVATE KEY-----\n{fido}\n-----END OPENSSH PRIVATE KEY-----\n"),
            KeyError::SecurityKey,
        ),
        ("PuTTY-User-Key-File-3: ssh-dss\nEncryption: none\n".to_owned(), KeyError::Kind),
        ("PuTTY-User-Key-File-3: ssh-rsa\nArgon2-Memory: 4000000000\n".to_owned(), KeyError::TooCostly),
        ("not a key".to_owned(), KeyError::Format),
    ];
    for (row, (text, expected)) in table.into_iter().enumerate() {
        assert_eq!(decode(&text, Some(PASSPHRASE)).err(), Some(expected), "row {row}");
    }
}

#[test]
#[ignore = "needs sshd, openssl"]
fn an_ecdsa_key_with_a_short_secret_number_is_read() {
    let keys = Keys::new();
    let der = [
        &b"\x30\x31\x02\x01\x01\x04\x20\0"[..],
        &[1; 31],
        b"\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07",
    ];
    std::fs::write(keys.0.path().join("der"), der.concat()).unwrap();
    run_in(keys.0.path(), "openssl ec -inform DER -in der -out ecdsa; ssh-keygen -y -f ecdsa >ecdsa.pub");
    for script in ["ssh-keygen -p -N '' -f out", "ssh-keygen -p -N $P -a 1 -f out"] {
        assert!(
            keys.is("ecdsa", &decode(&keys.convert("ecdsa", script), Some(PASSPHRASE)).unwrap()),
            "{script}"
        );
    }
}
