//! How a topic declares the rules that differ between feature levels.

/// Declares a topic's versioned rules, each with its signature and today's function. Use it in the topic's `versioned.rs`.
///
/// It defines the table `Rules`, its instance `TODAY`, and for each rule a function that runs the version for the level in the log.
/// The sibling module `frozen` chooses the table, with `fn rules(level: u16) -> &'static Rules`.
#[macro_export]
macro_rules! versioned_rules {
    ($(
        fn $name:ident $(<$life:lifetime>)? ($state:ident: $state_type:ty $(, $argument:ident: $type:ty)*)
        $(-> $result:ty)? = $today:expr;
    )+) => {
        #[allow(clippy::type_complexity)]
        pub(super) struct Rules {
            $(pub(super) $name: $(for<$life>)? fn($state_type $(, $type)*) $(-> $result)?,)+
        }

        pub(super) const TODAY: Rules = Rules { $($name: $today,)+ };

        $(pub(crate) fn $name $(<$life>)? ($state: $state_type $(, $argument: $type)*) $(-> $result)? {
            let rules = super::frozen::rules($state.level_in_log());
            (rules.$name)($state $(, $argument)*)
        })+
    };
}
