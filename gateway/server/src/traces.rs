//! Sends the spans of messages to a collector of OpenTelemetry, in batches and from a thread of its own: OTLP over HTTP.
//! A collector that is slow or away costs spans, which the log tells of, and never holds a message up.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use opentelemetry::global;
use opentelemetry_http::{HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{ExporterBuildError, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::{Resource, propagation::TraceContextPropagator, trace::SdkTracerProvider};
use tokio_rustls::rustls::crypto::ring;
use ureq::tls::{RootCerts, TlsConfig};

use crate::limits::{COLLECTOR_ANSWER_BYTES_MAX, COLLECTOR_TIMEOUT_MS};

/// The way of spans out of this process. When it is dropped, those that still wait are sent.
pub(crate) struct Traces(SdkTracerProvider);

impl Traces {
    /// From now on spans go to `endpoint`.
    pub(crate) fn start(endpoint: &str) -> Result<Self, ExporterBuildError> {
        let tls = TlsConfig::builder().root_certs(RootCerts::PlatformVerifier);
        let tls = tls.unversioned_rustls_crypto_provider(Arc::new(ring::default_provider())).build();
        let agent = ureq::Agent::config_builder().tls_config(tls).http_status_as_error(false);
        let collector =
            Collector(agent.timeout_global(Some(Duration::from_millis(COLLECTOR_TIMEOUT_MS))).build().into());
        let exporter =
            SpanExporter::builder().with_http().with_http_client(collector).with_endpoint(endpoint).build()?;
        let name = std::env::var("OTEL_SERVICE_NAME").unwrap_or_else(|_| "braidmq".to_owned());
        let resource = Resource::builder().with_service_name(name).build();
        let provider = SdkTracerProvider::builder().with_resource(resource).with_batch_exporter(exporter).build();
        global::set_text_map_propagator(TraceContextPropagator::new());
        global::set_tracer_provider(provider.clone());
        Ok(Self(provider))
    }
}

impl Drop for Traces {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown() {
            tracing::warn!(%error, "the last spans were not sent");
        }
    }
}

/// The HTTP client that the node has anyway, in the form that the exporter wants.
#[derive(Debug)]
struct Collector(ureq::Agent);

#[async_trait::async_trait]
impl HttpClient for Collector {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let (head, mut body) = self.0.run(request.map(Vec::from))?.into_parts();
        Ok(Response::from_parts(head, body.with_config().limit(COLLECTOR_ANSWER_BYTES_MAX).read_to_vec()?.into()))
    }
}
