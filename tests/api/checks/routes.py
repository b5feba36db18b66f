"""Reads the routes out of the Rust source, since axum cannot list them. A route that it cannot read is an error."""

import pathlib
import re

SOURCE = pathlib.Path(__file__).resolve().parents[3] / "gateway/admin/src"
METHODS = ("get", "put", "post", "delete", "patch", "head", "options", "trace", "any")


def differences(document):
    paths = document["paths"]
    documented = {shape(method, path) for path in paths for method in paths[path] if method in METHODS}
    files = [file for file in SOURCE.rglob("*.rs") if not file.relative_to(SOURCE).parts[0].startswith("tests")]
    routed = {route for file in files for route in routes_of(file)}
    missing = [f"{route} is not documented" for route in sorted(routed - documented)]
    return "\n".join(missing + [f"{route} has no route" for route in sorted(documented - routed)])


def shape(method, path):
    return f"{method.upper()} {re.sub(r'{[^/]*}', '{}', path)}"


def routes_of(file):
    text = file.read_text()
    is_management = file.relative_to(SOURCE).parts[0].startswith("management")
    for call in re.finditer(r"\.route\(", text):
        expression, handlers = until_closed(text[call.end() :]).split(",", 1)
        methods = re.findall(rf"(?<![\w:])(?:axum::)?(?:routing::)?({'|'.join(METHODS)})\(", handlers)
        paths = paths_of(expression.strip(), file)
        if not methods or not paths:
            raise ValueError(f"{file.name}: cannot read the route {expression}")
        for path in paths:
            prefix = "/api" if is_management and not path.startswith(("/v1/", "/metrics/")) else ""
            yield from (shape(method, prefix + path) for method in methods)


def until_closed(text):
    depth = 1
    for position, letter in enumerate(text):
        depth += (letter == "(") - (letter == ")")
        if depth == 0:
            return text[:position]
    raise ValueError("a bracket stays open")


def paths_of(expression, file):
    """Of a literal, a `format!` that begins with a variable, a variable of a `let`, or the parameter of `routes`."""
    if expression.startswith('"'):
        return [expression.strip('"')]
    if formatted := re.fullmatch(r'&format!\("{(\w+)}(.*)"\)', expression):
        return [start + formatted[2] for start in paths_of(formatted[1], file)]
    for names, values in re.findall(r"let ([\w(), ]+) =([^;]*);", file.read_text()):
        if path := dict(zip(re.findall(r"\w+", names), re.findall(r'"(/.*?)"', values))).get(expression):
            return [path]
    return re.findall(rf'{file.stem}::routes\("(.*?)"', (SOURCE / "management.rs").read_text())
