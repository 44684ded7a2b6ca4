// htmx marks the history entry at its first response, which cancels a pending Back. So mark it while the page loads.
history.replaceState({ htmx: true }, "");
