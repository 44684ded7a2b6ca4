// Marks the history's entry as htmx would at its first response. By then, that would cancel a pending Back.
history.replaceState({ htmx: true }, "");
