//! The released items of `rscaler-documents`.

pub use rscaler_documents::{
    Error, Event, Events, Node, Position, Style, Token, decode, parse, parse_flag, parse_json,
    parse_json_body,
};

pub mod starter {
    pub use rscaler_documents::starter::counters;
}
