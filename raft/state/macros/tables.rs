//! How a topic of the state declares its tables.

/// Declares `Tables` in a file of the topic's folder. Its fields are private to that folder: other topics read them through
/// methods, and ask the topic to change them.
///
/// `stored` tables are in checkpoints and digests. What is `derived` from them is rebuilt when a state is loaded.
macro_rules! tables {
    (
        stored { $($(#[$table_doc:meta])* $table:ident: $table_type:ty = $new:expr,)+ }
        $(derived { $($(#[$index_doc:meta])* $index:ident: $index_type:ty,)+ })?
    ) => {
        pub(crate) struct Tables {
            $($(#[$table_doc])* pub(super) $table: $table_type,)+
            $($($(#[$index_doc])* pub(super) $index: $index_type,)+)?
        }

        impl Default for Tables {
            fn default() -> Self {
                Tables { $($table: $new,)+ $($($index: Default::default(),)+)? }
            }
        }

        impl Tables {
            pub(crate) fn rows(&self) -> impl Iterator<Item = &dyn $crate::storage::table::Rows> {
                [$(&self.$table as &dyn $crate::storage::table::Rows),+].into_iter()
            }

            pub(crate) fn rows_mut(&mut self) -> impl Iterator<Item = &mut dyn $crate::storage::table::Rows> {
                [$(&mut self.$table as &mut dyn $crate::storage::table::Rows),+].into_iter()
            }
        }
    };
}

pub(crate) use tables;
