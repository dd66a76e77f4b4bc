//! Which objects use an object.

use rscaler_access::Access;
use rscaler_model::{Kind, Name, Spec};
use rscaler_types::{List, Problem, Reference, ResourceRef};

use super::cursor;
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/references",
            Access::VIEWER.somewhere(),
            "Lists the objects that use an object",
            list,
        )
        .describe("The list has only the objects that the caller may see.")
        .pages()
        .query("kind", "The kind of the object, such as `secret`. Required.")
        .query("name", "The name of the object. Required.")
        .answers::<List<Reference>>(200, "Grouped by kind, and sorted by name."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let kind = query.text("kind").as_deref().and_then(Kind::meant_by);
    let name = query.value::<Name>("name")?;
    let limit = query.limit()?;
    let before = cursor::<usize>(&mut query)?.unwrap_or(0);
    // Check for unknown parameters first, because an error that names a mistyped parameter helps more than one about a missing parameter.
    query.finish()?;
    let Some(used) = kind.zip(name) else {
        return Err(Problem::malformed(
            "give `kind` and `name` of an object, such as `secret` and `ops-key`",
        ));
    };
    let caller = request.caller()?;
    let users = request.ctx.handle().read(|state| {
        caller.need_to_see(state, &ResourceRef::Object(used.0, used.1.clone()))?;
        state.object(used.0, &used.1).ok_or_else(|| missing(used.0, &used.1))?;
        let mut users = Vec::new();
        for kind in Kind::ALL.into_iter().filter(|kind| kind.info().refers) {
            let is_seen = caller.name_filter(state, kind);
            for (name, _) in state.objects_of(kind).filter(|(_, object)| uses(&object.spec, &used)) {
                if is_seen(name) {
                    users.push(Reference::new(kind, name.clone()));
                }
            }
        }
        Ok::<_, Problem>(users)
    })?;
    reply::page(users.into_iter().skip(before).collect(), limit, |_| (before + limit).to_string())
}

fn uses(spec: &Spec, used: &(Kind, Name)) -> bool {
    match spec {
        // The references of a host do not include its JVMs.
        Spec::Node(node) if used.0 == Kind::JvmProfile => node.jvms.contains(&used.1),
        _ => spec.references().iter().any(|(referred, _)| referred == used),
    }
}
