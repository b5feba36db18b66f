//! `braidmq user`.

use clap::{Args, Subcommand, builder::NonEmptyStringValueParser};

use super::{
    http_server::{HttpServer, View},
    permission::Patterns,
};

/// Say who may log in.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// Add a user. It may log in from everywhere, and do everything in the vhost / unless one of the patterns is given.
    Add(UserAdd),
    /// Give a user another password.
    Password(UserPassword),
    /// Say what a user may do in administration, from other machines too: administrator, monitoring; nothing without a tag.
    Tag(UserTags),
    /// All users.
    List(View),
    /// Remove a user.
    Remove(UserName),
}

/// `braidmq user password`
#[derive(Clone, Debug, Args)]
pub(crate) struct UserPassword {
    /// Its name
    #[arg(value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) name: String,
    /// Its password; without this it is asked for, or is the first line of standard input
    #[arg(long)]
    pub(crate) password: Option<String>,
    /// It comes in by a certificate, a token, or the NATS key that is its name, and not by a password
    #[arg(long, conflicts_with = "password")]
    pub(crate) no_password: bool,
    /// MQTT 5 clients may also prove the password without showing it (SCRAM-SHA-256); what is kept for that is easier to guess it from
    #[arg(long, conflicts_with = "no_password")]
    pub(crate) scram: bool,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}

/// `braidmq user add`
#[derive(Clone, Debug, Args)]
pub(crate) struct UserAdd {
    #[command(flatten)]
    pub(crate) user: UserPassword,
    #[command(flatten)]
    pub(crate) patterns: Patterns,
}

/// `braidmq user tag`
#[derive(Clone, Debug, Args)]
pub(crate) struct UserTags {
    /// Its name
    #[arg(value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) name: String,
    /// All of its tags
    #[arg(value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}

/// `braidmq user remove`
#[derive(Clone, Debug, Args)]
pub(crate) struct UserName {
    /// Its name
    #[arg(value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) name: String,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}
