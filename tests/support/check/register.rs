//! A register with read, write and compare-and-set. Each value is written by only one operation, so a value
//! identifies its writer.

use super::linear::Spec;

/// The specification of the register.
pub struct Register;

/// An operation on the register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Ask {
    /// Read the value.
    Read,
    /// Write this value.
    Write(u64),
    /// Compare-and-set: if the register has the first value, write the second one.
    Set(u64, u64),
}

/// A result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The value of the register. 0 if it was never written.
    Holds(u64),
    /// The write succeeded.
    Done,
    /// The register has a different value.
    Moved,
}

impl Spec for Register {
    type State = u64;
    type Input = Ask;
    type Output = Answer;

    fn initial() -> u64 {
        0
    }

    fn apply(state: &u64, input: &Ask) -> (u64, Answer) {
        match input {
            Ask::Read => (*state, Answer::Holds(*state)),
            Ask::Write(value) => (*value, Answer::Done),
            Ask::Set(from, to) if from == state => (*to, Answer::Done),
            Ask::Set(..) => (*state, Answer::Moved),
        }
    }

    fn observes(input: &Ask) -> bool {
        !matches!(input, Ask::Write(_))
    }
}
