//! What every command takes that asks a node over HTTP.

use braid_client::Destination;
use clap::Args;

use super::authority::Authority;

/// Where to ask.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct HttpServer {
    /// Address of the broker's HTTP listener; that of another machine answers on its one port, to users with a tag
    #[arg(long, value_name = "HOST:PORT", env = "BRAIDMQ_HTTP", default_value = "127.0.0.1:15672")]
    pub(crate) http: String,
    /// Who asks: needed from another machine, and where there is no user guest; better in the environment, where other users of the machine do not see it
    #[arg(long, value_name = "USER:PASSWORD", env = "BRAIDMQ_LOGIN", hide_env_values = true)]
    pub(crate) login: Option<String>,
    #[command(flatten)]
    pub(crate) authority: Authority,
}

impl HttpServer {
    /// Where the node is.
    #[must_use]
    pub(crate) fn destination(&self) -> Destination {
        self.authority.at(&self.http)
    }
}

/// Where to ask, and how to print.
#[derive(Clone, Debug, Args)]
pub(crate) struct View {
    #[command(flatten)]
    pub(crate) server: HttpServer,
    /// JSON, for programs
    #[arg(long)]
    pub(crate) json: bool,
}
