//! One of the two brokers of a migration.

use braid_client::http::{self, Request};
use braid_client::{ClientError, Destination, Login, Stream, amqp::AmqpClient, connect, mqtt::MqttClient};
use bytes::Bytes;
use serde::de::DeserializeOwned;

use crate::limits::SESSION_EXPIRY_S;

/// Where a broker is, and who to be there.
#[derive(Clone, Debug)]
pub struct Side {
    /// Where clients connect.
    pub server: Destination,
    /// Where its management API is.
    pub http: Destination,
    /// The same for both.
    pub login: Login,
}

impl Side {
    pub(crate) fn user(&self) -> &str {
        self.login.user.as_deref().unwrap_or("guest")
    }

    pub(crate) async fn amqp(&self, vhost: &str) -> Result<AmqpClient<Stream>, ClientError> {
        AmqpClient::connect(connect(&self.server).await?, &self.login, vhost).await.map_err(|error| self.named(error))
    }

    /// With the largest window: Mosquitto drops what waits behind it. A session with a name outlives the connection.
    pub(crate) async fn mqtt(&self, session: Option<&str>) -> Result<MqttClient<Stream>, ClientError> {
        let (stream, session) =
            (connect(&self.server).await?, session.map_or(("", 0), |name| (name, SESSION_EXPIRY_S)));
        MqttClient::resume(stream, &self.login, session, u16::MAX).await.map_err(|error| self.named(error))
    }

    /// Reads a page of the management API.
    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        let body = self.send("GET", path, "").await.map_err(|error| self.named(error))?;
        serde_json::from_slice(&body).map_err(|error| {
            ClientError::Input(format!("{}{path} is no page of a management API: {error}", self.http.address))
        })
    }

    pub(crate) async fn send(&self, method: &str, path: &str, body: &str) -> Result<Bytes, ClientError> {
        let login = format!("{}:{}", self.user(), self.login.password.as_deref().unwrap_or("guest"));
        http::send(&self.http, Request { method, path, body, login: Some(&login) }).await?.into_body()
    }

    /// Says which of the two brokers has refused.
    pub(crate) fn named(&self, error: ClientError) -> ClientError {
        match error {
            ClientError::Refused { code, reason } => {
                ClientError::Refused { code, reason: format!("{reason} (at {})", self.server.address) }
            }
            other => other,
        }
    }
}
