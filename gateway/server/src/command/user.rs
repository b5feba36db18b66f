//! `braidmq user`: asks a node over HTTP to add, change or remove who may log in.

use std::io::{self, IsTerminal, Write};

use braid_admin::{RightsWish, UsersDocument, escaped};

use super::{
    error::CommandError,
    node_api::{print, tell},
    permission::wish,
    printable,
};
use crate::cli::{UserAdd, UserCommand, UserName, UserPassword, UserTags};

/// Asks, and says what was done.
///
/// # Errors
/// The node does not answer, or refuses.
pub(crate) async fn run(command: &UserCommand, output: &mut impl Write) -> Result<(), CommandError> {
    match command {
        UserCommand::Add(UserAdd { user, patterns }) => {
            let rights = wish(patterns);
            send("POST", user, (rights != RightsWish::default()).then_some(rights)).await?;
            writeln!(output, "added {}", printable::line(&user.name))?;
        }
        UserCommand::Password(user) => {
            send("PUT", user, None).await?;
            writeln!(output, "changed {}", printable::line(&user.name))?;
        }
        UserCommand::Tag(UserTags { name, tags, server }) => {
            let body = serde_json::json!(tags).to_string();
            tell(server, "PUT", &format!("{}/tags", path(name)), &body).await?;
            writeln!(output, "tagged {}", printable::line(name))?;
        }
        UserCommand::List(view) => {
            print(view, "/v1/users", output, |all: &UsersDocument| printable::lines(&all.users)).await?;
        }
        UserCommand::Remove(UserName { name, server }) => {
            tell(server, "DELETE", &path(name), "").await?;
            writeln!(output, "removed {}", printable::line(name))?;
        }
    }
    Ok(())
}

async fn send(method: &str, user: &UserPassword, rights: Option<RightsWish>) -> Result<(), CommandError> {
    let password = match &user.password {
        Some(password) => password.clone(),
        None if user.no_password => String::new(),
        None if io::stdin().is_terminal() => rpassword::prompt_password("Password: ")?,
        None => {
            let mut line = String::new();
            io::stdin().read_line(&mut line)?;
            line.trim_end_matches(['\r', '\n']).to_owned()
        }
    };
    let (no_password, scram) = (user.no_password, user.scram);
    let body =
        serde_json::json!({ "password": password, "no_password": no_password, "scram": scram, "rights": rights });
    let body = body.to_string();
    tell(&user.server, method, &path(&user.name), &body).await?;
    Ok(())
}

fn path(name: &str) -> String {
    format!("/v1/users/{}", escaped(name))
}
