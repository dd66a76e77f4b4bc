/** Reads the files that a user chooses. */

function read(file: File, method: "readAsText" | "readAsDataURL"): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader[method](file);
  });
}

/** The text of a file, by the rule of the peers: it is UTF-8, unless a byte order mark says that it is UTF-16. */
export async function textOfFile(file: File): Promise<string> {
  // Unlike `file.text()`, a `FileReader` honours the byte order mark.
  const text = await read(file, "readAsText");
  if (text.includes("\ufffd") || text.includes("\0")) {
    throw new Error(`${file.name} is in another encoding. Save it as UTF-8.`);
  }
  return text;
}

/** The exact bytes of a file, as the fields of a `file` object: text if they are UTF-8, and otherwise base64. */
export async function contentOfFile(file: File): Promise<{ content: string } | { content_base64: string }> {
  const bytes = await file.arrayBuffer();
  try {
    return { content: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes) };
  } catch {
    const url = await read(file, "readAsDataURL");
    return { content_base64: url.slice(url.lastIndexOf(",") + 1) };
  }
}
