//! Lists as tools ask for them: some columns, a page, by name, sorted.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::trouble::{Answer, Trouble};

/// Elements of a page, where nobody says so, and at most.
pub(super) const PAGE_SIZE: usize = 100;
pub(super) const PAGE_SIZE_MAX: usize = 500;

/// What is behind the question mark.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct Wish {
    columns: Option<String>,
    sort: Option<String>,
    sort_reverse: Option<String>,
    page: Option<usize>,
    page_size: Option<usize>,
    name: Option<String>,
    use_regex: Option<String>,
    #[serde(flatten)]
    others: BTreeMap<String, String>,
}

impl Wish {
    /// The list as it is wanted.
    pub(super) fn list(&self, mut all: Vec<Value>) -> Answer {
        let total = all.len();
        if let Some(part) = self.name.as_deref().filter(|part| !part.is_empty()) {
            let is_pattern = self.use_regex.as_deref().is_some_and(|said| said.eq_ignore_ascii_case("true"));
            let pattern = is_pattern.then(|| braid_catalog::Pattern::new(&format!("(?i){part}"))).transpose();
            let pattern = pattern.map_err(|error| Trouble::bad_request(format!("name: {error}")))?;
            let part = part.to_lowercase();
            for one in std::mem::take(&mut all) {
                let name = at(&one, "name").as_str().unwrap_or_default();
                let is_meant = match &pattern {
                    Some(pattern) => {
                        pattern.is_in(name).ok_or_else(|| Trouble::bad_request("name: the pattern takes too long"))?
                    }
                    // Nobody knows a connection by its name, which is its addresses.
                    None => ["name", "user", "user_provided_name"]
                        .iter()
                        .filter_map(|field| at(&one, field).as_str())
                        .any(|text| text.to_lowercase().contains(&part)),
                };
                all.extend(is_meant.then_some(one));
            }
        }
        if let Some(key) = &self.sort {
            all.sort_by(|one, other| compare(at(one, key), at(other, key)));
            if self.sort_reverse.as_deref() == Some("true") {
                all.reverse();
            }
        }
        let Some(page) = self.page else {
            return Ok(Json(all.into_iter().map(|one| self.cut(one)).collect::<Vec<Value>>()).into_response());
        };
        let (found, size) = (all.len(), self.page_size.unwrap_or(PAGE_SIZE).clamp(1, PAGE_SIZE_MAX));
        let pages = found.div_ceil(size).max(1);
        if page == 0 || page > pages {
            return Err(Trouble::bad_request(format!(
                "page out of range, page: {page} page size: {size}, pages: {pages}"
            )));
        }
        let items: Vec<Value> = all.into_iter().skip((page - 1) * size).take(size).map(|one| self.cut(one)).collect();
        let document = json!({
            "filtered_count": found, "item_count": items.len(), "items": items, "page": page, "page_count": pages,
            "page_size": size, "total_count": total,
        });
        Ok(Json(document).into_response())
    }

    /// One object, with the columns that are wanted.
    pub(super) fn show(&self, one: Value) -> Response {
        Json(self.cut(one)).into_response()
    }

    /// Whether something is said to be so.
    pub(super) fn says(&self, name: &str) -> Result<bool, Trouble> {
        let said = self.others.get(name).map_or(Ok(false), |value| value.to_lowercase().parse());
        said.map_err(|_| Trouble::bad_request(format!("{name} is true or false")))
    }

    fn cut(&self, one: Value) -> Value {
        let Some(columns) = &self.columns else { return one };
        let mut document = Map::new();
        for column in columns.split(',') {
            let value = at(&one, column);
            if !value.is_null() {
                put(&mut document, column, value.clone());
            }
        }
        Value::Object(document)
    }
}

/// `a.b` is the field `b` of `a`.
fn at<'a>(value: &'a Value, path: &str) -> &'a Value {
    path.split('.').fold(value, |value, field| value.get(field).unwrap_or(&Value::Null))
}

fn put(document: &mut Map<String, Value>, path: &str, value: Value) {
    match path.split_once('.') {
        None => drop(document.insert(path.to_owned(), value)),
        Some((field, rest)) => {
            let inner = document.entry(field).or_insert_with(|| json!({}));
            inner.as_object_mut().into_iter().for_each(|inner| put(inner, rest, value.clone()));
        }
    }
}

fn compare(one: &Value, other: &Value) -> Ordering {
    match (one.as_f64(), other.as_f64()) {
        (Some(one), Some(other)) => one.total_cmp(&other),
        _ => one.as_str().unwrap_or_default().cmp(other.as_str().unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_and_order_reach_into_objects() {
        let all = [json!({"name": "b", "of": {"rate": 1, "x": 2}}), json!({"name": "a", "of": {"rate": 3, "x": 4}})];
        let wish = Wish { columns: Some("name,of.rate".into()), ..Wish::default() };
        assert_eq!(wish.cut(all[0].clone()), json!({"name": "b", "of": {"rate": 1}}));
        assert_eq!(compare(at(&all[0], "of.rate"), at(&all[1], "of.rate")), Ordering::Less);
        assert_eq!(compare(at(&all[0], "name"), at(&all[1], "name")), Ordering::Greater);
    }
}
