"""Makes extra variables of the results of earlier steps."""

from collections.abc import Mapping
from typing import Any

# The variable with what is known of the results that have no value for all hosts.
UNSETTLED = "rscaler_results"


def as_variables(results: Mapping[str, Any]) -> dict[str, object]:
    """A result without a value on a host is undefined there, with its reason. No default of a role stands in for it."""
    variables: dict[str, object] = {name: literal(text) for name, text in results["values"].items()}
    unsettled = {}
    for name, why in results["missing"].items():
        by_node = {node: literal(text) for node, text in results["by_node"].get(name, {}).items()}
        unsettled[name] = {"why": literal(why), "by_node": by_node}
        known = f"{UNSETTLED}['{name}']"
        has_value = f"(rscaler_node | default('')) in {known}['by_node']"
        variables[name] = f"{{{{ {known}['by_node'][rscaler_node] if {has_value} else undef(hint={known}['why']) }}}}"
    return variables | ({UNSETTLED: unsettled} if unsettled else {})


def literal(text: str) -> dict[str, str]:
    """What a host has printed is never evaluated."""
    return {"__ansible_unsafe": text}
