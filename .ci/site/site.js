// The copy button of a console block copies only its commands, without prompts and output. The theme reads data-copy.
for (const block of document.querySelectorAll(".language-console")) {
  // A backslash continues a command on the next line.
  const commands = block.querySelector("code").textContent.matchAll(/^\$ ((?:.*\\\n)*.*)/gm);
  block.dataset.copy = Array.from(commands, (match) => match[1]).join("\n");
}
