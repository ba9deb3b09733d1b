// Documents in a SQLite file, which the servers of one host share. Several hosts need a database server.
import { DatabaseSync } from "node:sqlite";

const sqlite = new DatabaseSync(process.env.DATABASE ?? "documents.sqlite");
sqlite.exec("PRAGMA busy_timeout = 5000");
sqlite.exec("PRAGMA journal_mode = WAL");
sqlite.exec("CREATE TABLE IF NOT EXISTS documents (name TEXT PRIMARY KEY, state BLOB, epoch INTEGER DEFAULT 0)");
const claim = sqlite.prepare(
  "INSERT INTO documents (name) VALUES (?) ON CONFLICT DO UPDATE SET epoch = epoch + 1 RETURNING state, epoch",
);
const update = sqlite.prepare("UPDATE documents SET state = ? WHERE name = ? AND epoch = ?");

export const database = {
  /** Raises the document's epoch, a fencing token. The state of a new document is null. */
  load: async (name) => claim.get(name),
  /** Resolves to false if a later load has raised the epoch. */
  save: async (name, state, epoch) => update.run(state, name, epoch).changes === 1,
  close: () => sqlite.close(),
};
