//! The key exchange (RFC 4253, sections 7 and 8; RFC 8731), at the start of a connection and whenever the client repeats it.

use bytes::BytesMut;
use ring::aead::{AES_128_GCM, AES_256_GCM, Algorithm, LessSafeKey, NONCE_LEN, UnboundKey};
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::digest::{Context, SHA256};
use ring::rand::{SecureRandom, SystemRandom};
use ring::signature::{Ed25519KeyPair, KeyPair};

use super::packet::{Key, Reader, Writer};
use super::wire::{Fields, Message, kind};
use super::{Error, HELLO};

/// The algorithms that this server supports. One for each purpose is enough, as every tool of the last ten years has them. The
/// ciphers are those with the lowest CPU time.
const EXCHANGES: &str = "curve25519-sha256,curve25519-sha256@libssh.org";
const HOST_KEYS: &str = "ssh-ed25519";
const CIPHERS: [(&str, &Algorithm); 2] =
    [("aes128-gcm@openssh.com", &AES_128_GCM), ("aes256-gcm@openssh.com", &AES_256_GCM)];
/// These MACs are never used, because the ciphers authenticate the packets. They are offered because some clients require a common MAC.
const MACS: &str = "hmac-sha2-256,hmac-sha2-256-etm@openssh.com";

/// The key with which a gateway identifies itself to its clients.
pub(crate) struct HostKey(Ed25519KeyPair);

impl HostKey {
    pub(crate) fn generate() -> Result<HostKey, Error> {
        let mut seed = [0; 32];
        SystemRandom::new().fill(&mut seed).map_err(|_| Error::Crypto)?;
        Ed25519KeyPair::from_seed_unchecked(&seed).map(HostKey).map_err(|_| Error::Crypto)
    }

    /// The public key, in the form that SSH sends.
    pub(crate) fn public(&self) -> Vec<u8> {
        Message(Vec::new()).bytes(HOST_KEYS).bytes(self.0.public_key()).0
    }

    fn sign(&self, hash: &[u8]) -> Vec<u8> {
        Message(Vec::new()).bytes(HOST_KEYS).bytes(self.0.sign(hash)).0
    }
}

/// What both sides know of a connection before they exchange keys.
pub(super) struct Parties {
    pub(super) client_hello: Vec<u8>,
    /// The hash of the first exchange, which identifies the connection.
    pub(super) session: Option<Vec<u8>>,
}

/// Exchanges keys with the client, which has sent the message `theirs`. The caller holds `writer`, because nothing else may be
/// sent in the meantime.
pub(super) async fn exchange(
    reader: &mut Reader,
    writer: &mut Writer,
    host_key: &HostKey,
    parties: &mut Parties,
    theirs: &[u8],
) -> Result<(), Error> {
    let random = SystemRandom::new();
    let ours = offer(&random)?;
    writer.send(&ours).await?;
    let (to_server, to_client) = choose(theirs)?;

    let message = reader.next().await?;
    let their_share = share(&message)?;
    let private = EphemeralPrivateKey::generate(&X25519, &random).map_err(|_| Error::Crypto)?;
    let our_share = private.compute_public_key().map_err(|_| Error::Crypto)?;
    let their_key = UnparsedPublicKey::new(&X25519, their_share);
    let secret = agree_ephemeral(private, &their_key, positive_number).map_err(|_| Error::Crypto)?;

    let public = host_key.public();
    let agreed = Message(Vec::new())
        .bytes(&parties.client_hello)
        .bytes(HELLO)
        .bytes(theirs)
        .bytes(&ours.0)
        .bytes(&public)
        .bytes(their_share)
        .bytes(&our_share)
        .raw(&secret);
    let hash = sha256(&[&agreed.0]);
    let reply =
        Message::new(kind::KEX_ECDH_REPLY).bytes(&public).bytes(&our_share).bytes(host_key.sign(&hash));
    writer.send(&reply).await?;
    writer.send(&Message::new(kind::NEWKEYS)).await?;

    let session = parties.session.get_or_insert_with(|| hash.clone());
    let derive = |letter: u8| sha256(&[&secret, &hash, &[letter], session]);
    writer.key = Some(key(to_client, &derive(b'D'), &derive(b'B'))?);
    match reader.next().await?.first() {
        Some(&kind::NEWKEYS) => reader.key = Some(key(to_server, &derive(b'C'), &derive(b'A'))?),
        _ => return Err(Error::Malformed),
    }
    Ok(())
}

pub(super) fn offer(random: &SystemRandom) -> Result<Message, Error> {
    let mut cookie = [0; 16];
    random.fill(&mut cookie).map_err(|_| Error::Crypto)?;
    let ciphers = CIPHERS.map(|(name, _)| name).join(",");
    let mut message = Message::new(kind::KEXINIT).raw(&cookie).bytes(EXCHANGES).bytes(HOST_KEYS);
    for list in [&ciphers, &ciphers, MACS, MACS, "none", "none", "", ""] {
        message = message.bytes(list);
    }
    Ok(message.byte(0).number(0))
}

/// The ciphers to use, towards the server and towards the client: the first in the client's list that this server has.
fn choose(theirs: &[u8]) -> Result<(&'static Algorithm, &'static Algorithm), Error> {
    let mut fields = Fields(theirs.get(17..).ok_or(Error::Malformed)?);
    choose_from_list(&mut fields, EXCHANGES)?;
    choose_from_list(&mut fields, HOST_KEYS)?;
    let names = CIPHERS.map(|(name, _)| name).join(",");
    let to_server = choose_from_list(&mut fields, &names)?;
    let to_client = choose_from_list(&mut fields, &names)?;
    cipher_named(to_server).zip(cipher_named(to_client)).ok_or(Error::Malformed)
}

/// Reads the client's next list of algorithms, and returns the first one that is also in `ours`. Both lists are separated by commas.
fn choose_from_list<'a>(fields: &mut Fields<'a>, ours: &str) -> Result<&'a str, Error> {
    let offered = fields.text()?;
    let chosen = offered.split(',').find(|name| ours.split(',').any(|our| our == *name));
    chosen.ok_or_else(|| Error::NothingInCommon { offered: offered.into(), supported: ours.into() })
}

fn cipher_named(name: &str) -> Option<&'static Algorithm> {
    CIPHERS.iter().find(|(ours, _)| *ours == name).map(|(_, cipher)| *cipher)
}

/// The public key in the client's message.
fn share(message: &BytesMut) -> Result<&[u8], Error> {
    let mut fields = Fields(message);
    match fields.byte()? {
        kind::KEX_ECDH_INIT => fields.bytes(),
        _ => Err(Error::Malformed),
    }
}

/// The secret as SSH hashes it: a number of variable length, which a leading zero byte marks as positive.
pub(super) fn positive_number(secret: &[u8]) -> Vec<u8> {
    let start = secret.iter().position(|byte| *byte != 0).unwrap_or(secret.len());
    let digits = &secret[start..];
    let sign: &[u8] = if digits.first().is_some_and(|byte| *byte >= 0x80) { &[0] } else { &[] };
    Message(Vec::new()).bytes([sign, digits].concat()).0
}

pub(super) fn sha256(parts: &[&[u8]]) -> Vec<u8> {
    let mut context = Context::new(&SHA256);
    parts.iter().for_each(|part| context.update(part));
    context.finish().as_ref().to_vec()
}

pub(super) fn key(cipher: &'static Algorithm, key: &[u8], nonce: &[u8]) -> Result<Key, Error> {
    let key = UnboundKey::new(cipher, &key[..cipher.key_len()]).map_err(|_| Error::Crypto)?;
    let nonce = nonce.first_chunk::<NONCE_LEN>().ok_or(Error::Crypto)?;
    Ok(Key::new(LessSafeKey::new(key), *nonce))
}
