// The copy button of a block with prompts copies only its commands. The theme reads them from data-copy.
for (const code of document.querySelectorAll(".highlight code")) {
  // A backslash continues a command on the next line.
  const commands = Array.from(code.textContent.matchAll(/^\$ ((?:.*\\\n)*.*)/gm), (match) => match[1]);
  if (commands.length > 0) {
    code.dataset.copy = commands.join("\n");
  }
}
