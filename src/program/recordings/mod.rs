//! Recordings of what people do in terminals.

pub(crate) mod asciicast;
mod recorder;

pub(crate) use recorder::VisitRecorder;
