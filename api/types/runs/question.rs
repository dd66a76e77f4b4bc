use serde::{Deserialize, Serialize};

use rscaler_model::Name;

use crate::{ConnectionQuestion, CounterQuestion, FabricTasks, JvmQuestion};

/// A question that one peer forwards to the peer that can answer it. Sent as JSON.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeerQuestion {
    /// The format version: [`PeerQuestion::VERSION`].
    pub version: u32,
    /// The kind of question, with its parameters.
    pub about: Subject,
}

impl PeerQuestion {
    /// The only format version so far.
    pub const VERSION: u32 = 1;
}

/// The answer to a question of a task.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TaskInput {
    /// The number of the task.
    pub task: u64,
    /// The number of the question.
    pub question: u32,
    /// The answer, which may be a password.
    pub text: String,
    /// The caller who answered, such as `user/ana`.
    pub by: String,
}

/// The tasks of a Fabric script, or why they can't be listed.
pub type ListedTasks = Result<FabricTasks, String>;

/// Whether the task took the answer, or why not.
pub type GivenAnswer = Result<(), String>;

/// The question, which also determines the type of the answer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// Which MBeans does this JVM have? Answered with a [`crate::JvmAnswer`].
    Mbeans(JvmQuestion),
    /// Here is the answer to a question of your task. Answered with a [`GivenAnswer`].
    Input(TaskInput),
    /// Which tasks does this Fabric script have? Answered with a [`ListedTasks`].
    FabricTasks(Name),
    /// Can you connect to this host? Answered with a list of [`crate::ReportedStep`].
    Connection(ConnectionQuestion),
    /// Is this EC2 profile in order? Answered with an [`crate::Ec2Checked`].
    Ec2Check(Name),
    /// Which running instances have this tag? Answered with [`crate::Ec2Instances`].
    Ec2Instances {
        /// The EC2 profile through which they are listed.
        profile: Name,
        /// The key of the tag.
        key: String,
        /// The value of the tag.
        value: String,
    },
    /// Is your machine in order? Answered with a [`crate::Diagnosis`].
    Diagnosis,
    /// Log in to this host anew when you next need it. Answered with `null`.
    Reconnect(Name),
    /// What has disturbed you in the last hour? Answered with a record that only peers read.
    Incidents,
    /// What has disturbed the control plane, by the records of all peers? Answered with a [`crate::Steadiness`].
    Steadiness,
    /// Which tasks does this Fabric script have, in the newest version of its project? Answered with a [`ListedTasks`].
    ProjectTasks {
        /// The name of the project.
        project: Name,
        /// The path of the script in it.
        path: String,
    },
    /// How many bytes are free on the disk of your data directory? Answered with a number.
    FreeSpace,
    /// Which permissions does this EC2 profile need? Answered with an [`crate::Ec2Policy`].
    Ec2Policy(Name),
    /// What does this counter yield? Answered with a [`crate::CounterTrial`].
    CounterTrial(CounterQuestion),
    /// Can you read these JVMs? Answered with a list of [`crate::JvmTest`].
    JvmTest(crate::JvmTestQuestion),
    /// Read counters of this host now, and store the results. Answered at once, with `null`.
    ReadNow {
        /// A host that the asked peer collects.
        node: Name,
        /// `None` for all counters.
        counter: Option<Name>,
    },
    /// Whom have you notified of a lost majority? Answered with a record that only peers read.
    Outage,
}
