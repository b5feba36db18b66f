//! `braidmq status` and `braidmq doctor`: the node's diagnosis, and what only shows from where the command runs.

use std::io::Write;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use braid_admin::{Diagnosis, Finding, Severity, Summary};
use futures_util::future::join_all;
use tokio::net::{TcpStream, lookup_host};

use super::{
    error::CommandError,
    node_api::{ask, read},
    printable, progress,
};
use crate::cli::{Doctor, HttpServer, View};
use crate::limits::{CLOCK_APART_MS, PORT_PROBE_MS};

const UNREACHED: &str = "If the node runs elsewhere, say where with --http (and --login, --ca). If it does not start, its log says why; \
    `braidmq log check` looks at its files.";

/// Fails when the broker does.
pub(super) async fn status(view: &View, output: &mut impl Write) -> Result<(), CommandError> {
    let diagnosis = fetch(&view.server).await?;
    let text = if view.json { format!("{}\n", serde_json::json!(diagnosis)) } else { summary(&diagnosis) };
    output.write_all(text.as_bytes())?;
    verdict(&diagnosis, Severity::Failure)
}

pub(super) async fn doctor(Doctor { strict, view }: &Doctor, output: &mut impl Write) -> Result<(), CommandError> {
    let diagnosis = match fetch(&view.server).await {
        Ok(mut diagnosis) => {
            diagnosis.findings.extend(clock(&diagnosis.summary));
            diagnosis.findings.extend(ports(&view.server, &diagnosis.summary).await);
            diagnosis
        }
        Err(error) => {
            let findings = vec![Finding::new(Severity::Failure, "health", error.to_string(), UNREACHED)];
            Diagnosis { findings, checks: Vec::new(), summary: Summary::default() }
        }
    };
    let text = if view.json { format!("{}\n", serde_json::json!(diagnosis)) } else { findings(&diagnosis) };
    output.write_all(text.as_bytes())?;
    verdict(&diagnosis, if *strict { Severity::Warning } else { Severity::Failure })
}

async fn fetch(server: &HttpServer) -> Result<Diagnosis, CommandError> {
    let _waiting = progress::spinner("asking all nodes");
    Ok(read(&ask(server, "/v1/findings").await?)?)
}

fn verdict(diagnosis: &Diagnosis, least: Severity) -> Result<(), CommandError> {
    let is_well = diagnosis.findings.iter().all(|finding| finding.severity > least);
    if is_well { Ok(()) } else { Err(CommandError::Outcome("something is wrong: see above".to_owned())) }
}

fn summary(Diagnosis { findings, summary: has, .. }: &Diagnosis) -> String {
    let health = match findings.first() {
        None => "ok".to_owned(),
        Some(worst) => format!("{} (1 of {}; see `braidmq doctor`): {}", word(worst), findings.len(), worst.what),
    };
    let listeners: Vec<String> = has.listeners.iter().map(|(name, address)| format!("{name} {address}")).collect();
    printable::lines(&[
        format!("health       {health}"),
        format!("version      {}", has.version),
        format!("nodes        {} of {} answer", has.nodes_answering, has.nodes),
        format!("listeners    {}", listeners.join(", ")),
        format!("connections  {}", has.connections),
        format!("groups       {}", has.groups),
        format!("messages     {} ready, {} unacked", has.ready, has.unacked),
        format!("per second   {:.1} published, {:.1} delivered", has.published_per_s, has.delivered_per_s),
    ])
}

fn findings(Diagnosis { findings, checks, .. }: &Diagnosis) -> String {
    let mut lines = Vec::new();
    for finding in findings {
        lines.extend([
            format!("{}  {}", word(finding), finding.what),
            format!("         {}", finding.remedy),
            String::new(),
        ]);
    }
    let well: Vec<&str> =
        checks.iter().filter(|check| findings.iter().all(|one| one.check != **check)).map(String::as_str).collect();
    lines.extend((!well.is_empty()).then(|| format!("ok       {}", well.join(", "))));
    printable::lines(&lines)
}

fn word(finding: &Finding) -> &'static str {
    if finding.severity == Severity::Failure { "FAILURE" } else { "warning" }
}

fn clock(summary: &Summary) -> Option<Finding> {
    let apart_ms = SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_millis().abs_diff(summary.at_ms.into());
    let what = format!("the node's clock is {} s from that of this machine", apart_ms / 1_000);
    (apart_ms > CLOCK_APART_MS.into()).then(|| Finding::new(Severity::Warning, "clock", what, "Run NTP on both."))
}

/// The node's listeners that are meant for this machine, and that it does not reach.
async fn ports(server: &HttpServer, summary: &Summary) -> Vec<Finding> {
    let Some(node) = lookup_host(&server.http).await.ok().and_then(|mut found| found.next()) else { return Vec::new() };
    let host = server.http.rsplit_once(':').unwrap_or_default().0;
    let meant = summary.listeners.iter().filter(|(_, address)| node.ip().is_loopback() || !address.ip().is_loopback());
    let probes = meant.map(|(name, address)| async move {
        let address =
            if address.ip().is_unspecified() { format!("{host}:{}", address.port()) } else { address.to_string() };
        let reached = tokio::time::timeout(Duration::from_millis(PORT_PROBE_MS), TcpStream::connect(&address)).await;
        let remedy = "If clients are to come from here, look at firewalls and at which ports are forwarded.";
        let what = format!("the listener {name} at {address} is not reached from this machine");
        (!matches!(reached, Ok(Ok(_)))).then(|| Finding::new(Severity::Warning, "ports", what, remedy))
    });
    join_all(probes).await.into_iter().flatten().collect()
}
