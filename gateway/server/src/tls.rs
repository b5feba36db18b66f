//! TLS for clients: this node's certificate, read again when its files change, and the names in those of clients.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use braid_admin::Inspection;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig, ServerConnection, crypto};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

use crate::config::Tls;
use crate::limits::CERTIFICATES_LOOK_MS;
use crate::socket::Stream;

/// Why there is no TLS: the operator has to act.
#[derive(Debug, thiserror::Error)]
#[error("{key} = {}: {why}", path.display())]
pub(crate) struct CertificateError {
    key: &'static str,
    path: PathBuf,
    why: String,
}

/// The files, and what they said last.
#[derive(Clone)]
pub(crate) struct Certificates {
    files: Arc<Tls>,
    acceptor: watch::Sender<TlsAcceptor>,
}

impl Certificates {
    /// Reads the files that the configuration names; `None`: it names none.
    pub(crate) fn load(files: &Tls) -> Result<Option<Self>, CertificateError> {
        if !files.is_on() {
            return Ok(None);
        }
        let acceptor = watch::Sender::new(acceptor(files)?);
        Ok(Some(Self { files: Arc::new(files.clone()), acceptor }))
    }

    /// Agrees with a client on TLS.
    pub(crate) async fn accept(&self, tcp: TcpStream) -> io::Result<Stream> {
        let acceptor = self.acceptor.borrow().clone();
        let (tcp, tls) = acceptor.accept(tcp).await?.into_inner();
        Ok(Stream::secured(tcp, tls))
    }

    /// Reads the files again whenever they change. Connections that are open keep what they have; so do new ones while the files
    /// are wrong.
    pub(crate) async fn follow(self, inspection: Arc<Inspection>) {
        let tell = || ends_at_s(&self.files).into_iter().for_each(|time| inspection.note_certificate(time));
        tell();
        let mut known = changed_at(&self.files);
        loop {
            tokio::time::sleep(Duration::from_millis(CERTIFICATES_LOOK_MS)).await;
            let now = changed_at(&self.files);
            if now == known {
                continue;
            }
            match acceptor(&self.files) {
                Ok(acceptor) => {
                    known = now;
                    tell();
                    self.acceptor.send_replace(acceptor);
                    tracing::info!("new connections get the new certificate");
                }
                // Perhaps one of them is not written yet.
                Err(error) => {
                    tracing::warn!(%error, "the certificate has changed and cannot be used; the old one stays");
                }
            }
        }
    }
}

/// The name that a client's certificate gives it: the common name, else the first alternative one.
pub(crate) fn client_name(tls: &ServerConnection) -> Option<String> {
    let certificate = tls.peer_certificates()?.first()?;
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let common = certificate.subject().iter_common_name().find_map(|name| name.as_str().ok());
    let named = || {
        let names = certificate.subject_alternative_name().ok()??;
        names.value.general_names.iter().find_map(|name| match name {
            GeneralName::DNSName(name) | GeneralName::RFC822Name(name) | GeneralName::URI(name) => Some(*name),
            _ => None,
        })
    };
    common.filter(|name| !name.is_empty()).or_else(named).map(str::to_owned)
}

/// When the first certificate of the node's chain ends, in seconds since the Unix epoch.
fn ends_at_s(files: &Tls) -> Option<u64> {
    let chain = certificates("tls.certificate_file", files.certificate_file.text()?).ok()?;
    let ends =
        chain.iter().filter_map(|one| Some(X509Certificate::from_der(one).ok()?.1.validity().not_after.timestamp()));
    ends.min()?.try_into().ok()
}

fn changed_at(files: &Tls) -> [Option<SystemTime>; 3] {
    let Tls { certificate_file, key_file, client_ca_file, .. } = files;
    [certificate_file, key_file, client_ca_file]
        .map(|file| file.text().and_then(|path| Path::new(path).metadata().ok()?.modified().ok()))
}

fn acceptor(files: &Tls) -> Result<TlsAcceptor, CertificateError> {
    let Tls { certificate_file, key_file, client_ca_file, client_certificate_required, .. } = files;
    let chain = certificates("tls.certificate_file", certificate_file.text().unwrap_or_default())?;
    let (key, path) = ("tls.key_file", PathBuf::from(key_file.text().unwrap_or_default()));
    let wrong = |why: String| CertificateError { key, path: path.clone(), why };
    let private = PrivateKeyDer::from_pem_file(&path).map_err(|error| wrong(error.to_string()))?;
    let provider = Arc::new(crypto::ring::default_provider());
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|error| wrong(error.to_string()))?;
    let builder = match client_ca_file.text() {
        None => builder.with_no_client_auth(),
        Some(path) => {
            let key = "tls.client_ca_file";
            let wrong = |why: String| CertificateError { key, path: path.into(), why };
            let mut roots = RootCertStore::empty();
            for authority in certificates(key, path)? {
                roots.add(authority).map_err(|error| wrong(error.to_string()))?;
            }
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
            let verifier = if *client_certificate_required { verifier } else { verifier.allow_unauthenticated() };
            builder.with_client_cert_verifier(verifier.build().map_err(|error| wrong(error.to_string()))?)
        }
    };
    let config = builder.with_single_cert(chain, private).map_err(|error| wrong(error.to_string()))?;
    Ok(Arc::new(config).into())
}

fn certificates(key: &'static str, path: &str) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let wrong = |why: String| CertificateError { key, path: path.into(), why };
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let read = read.map_err(|error| wrong(error.to_string()))?;
    if read.is_empty() { Err(wrong(String::from("it has no certificate"))) } else { Ok(read) }
}
