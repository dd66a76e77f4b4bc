//! Prepares tokens: their secret texts, their expiry and their creators.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rscaler_access::caller;
use rscaler_command::Change;
use rscaler_model::secrets::{Purpose, random_token};
use rscaler_model::{Actor, Kind, Name, Object, Rights, Spec, level};
use rscaler_state::State;

use super::convert::Prepared;
use crate::context::Context;
use crate::request::{Request, Seed};
use rscaler_types::Problem;
use rscaler_types::{Expiry, GivenRights, Token};

/// The clock may advance by this much between the request for a token, from which its duration counts, and its creation.
const CREATION_MS_MAX: u64 = 2000;

pub(super) fn prepare(
    ctx: &Context,
    name: &Name,
    token: &Token,
    existing: Option<&Object>,
    seed: Option<Seed>,
) -> Result<Prepared, Problem> {
    let present =
        existing.and_then(|object| Some((object.spec.get::<rscaler_model::Token>()?, &object.meta)));
    // A duration counts from the creation of the token, so that applying the same document again changes nothing.
    let begin = present.map_or_else(|| ctx.now(), |(_, meta)| meta.created);
    let expires = token.expires.map(|expiry| match expiry {
        Expiry::At(time) => time.0,
        Expiry::After(span) => {
            let end = begin + span.0;
            let stored = present.and_then(|(token, _)| token.expires);
            stored.filter(|stored| stored.0.abs_diff(end.0) <= CREATION_MS_MAX).unwrap_or(end)
        }
    });
    if present.is_none() && expires.is_some_and(|expires| expires <= ctx.now()) {
        return Err(Problem::field("/expires", "this time has passed already"));
    }
    let rights = match existing.filter(|object| caller::is_login(object)) {
        Some(_) if token.rights() == GivenRights::default() => Rights::default(),
        Some(_) => {
            return Err(Problem::field(
                "/role",
                "a login has the rights of its user or token: change that user or token instead",
            ));
        }
        None => token.rights().convert().map_err(|error| Problem::invalid(vec![error]))?,
    };
    if let Some((present, _)) = present {
        let spec = Spec::Token(Box::new(rscaler_model::Token { rights, expires, ..present.clone() }));
        let text = if seed.is_some() { Some(token_text(ctx, "token", name, seed)?) } else { None };
        return Ok(Prepared { spec, keeps: true, token: text, warnings: Vec::new() });
    }
    let text = token_text(ctx, "token", name, seed)?;
    let hash = ctx.handle().keyring().token_hash(&text);
    let spec = Spec::Token(Box::new(rscaler_model::Token::new(rights, hash, expires)));
    Ok(Prepared { spec, keeps: false, token: Some(text), warnings: Vec::new() })
}

/// Records the sender of the request in a token that this change creates.
pub(super) fn note_creator(request: &Request, change: &mut Change) -> Result<(), Problem> {
    let Change::Put { name, spec: Spec::Token(token), .. } = change else { return Ok(()) };
    let actor = &request.caller()?.actor;
    request.ctx.handle().read(|state| {
        if state.object(Kind::Token, name).is_none() && state.check_level(level::NARROW_ROLES).is_ok() {
            token.creator = creator_behind(state, actor);
        }
    });
    Ok(())
}

/// The person behind an actor: herself, or the creator of the token.
pub(super) fn creator_behind(state: &State, actor: &Actor) -> Option<String> {
    match actor {
        Actor::User(_) | Actor::Federated(..) => Some(actor.to_string()),
        Actor::Token(name) => state.spec(Kind::Token, name)?.get::<rscaler_model::Token>()?.creator.clone(),
        _ => None,
    }
}

/// Warns of the tokens that outlive a deleted user.
pub(super) fn left_by(state: &State, user: &Name) -> Option<String> {
    let creator = Some(Actor::User(user.clone()).to_string());
    let is_hers = |name: &&Name| state.valid_token(name).is_some_and(|token| token.creator == creator);
    let tokens =
        Vec::from_iter(state.objects_of(Kind::Token).map(|(name, _)| name).filter(is_hers).map(Name::as_str));
    (!tokens.is_empty()).then(|| {
        format!(
            "the tokens that this user created still work: end them with `rscaler tokens delete {}`",
            tokens.join(" ")
        )
    })
}

/// A random secret, or with a `seed` one that every peer derives in the same way. A repeated request gets a different
/// secret if the key of the keyring was replaced meanwhile.
pub(crate) fn derive_secret(ctx: &Context, what: &str, seed: Option<Seed>) -> Result<[u8; 32], Problem> {
    let Some(Seed(seed)) = seed else {
        return rscaler_model::secrets::random::<32>().map_err(|error| Problem::internal(&error));
    };
    let message = [&seed[..], what.as_bytes()].concat();
    let (_, secret) = ctx.handle().keyring().mac(Purpose::RepeatedSecret, &message);
    Ok(secret)
}

/// Creates the secret text of a token.
pub(crate) fn token_text(
    ctx: &Context,
    what: &str,
    name: &Name,
    seed: Option<Seed>,
) -> Result<String, Problem> {
    if seed.is_none() {
        return random_token().map_err(|error| Problem::internal(&error));
    }
    let secret = derive_secret(ctx, &format!("{what}/{name}"), seed)?;
    Ok(format!("rsc_{}", URL_SAFE_NO_PAD.encode(secret)))
}
