// Downloads a backup with a progress bar, and saves it only if it is complete.
import { request } from "../base/api.js";
import { bytes, seconds } from "../base/format.js";
import { save } from "../table/export.js";
import { Progress } from "./progress.js";

const PIECE = 32 * 1024 * 1024;

export class Download {
  /** @param {HTMLButtonElement} button is disabled meanwhile */
  constructor(button) {
    this.button = button;
    this.progress = new Progress();
  }

  /** @param {string} path @param {string} stem of the file's name @param {string} ending @param {Promise<number> | number} [size] 0: unknown */
  async start(path, stem, ending, size = 0) {
    const stop = new AbortController();
    this.button.disabled = true;
    this.progress.begin("Preparing the backup …", () => stop.abort());
    try {
      const all = await size;
      const answer = await request(path, { signal: stop.signal });
      const file = await this.receive(/** @type {ReadableStream<Uint8Array>} */ (answer.body), all);
      save(file, `${stem}-${new Date().toISOString().slice(0, 16).replace(/\D/g, "")}Z.${ending}`);
      this.progress.end(`Saved ${bytes(file.size)} in ${seconds((performance.now() - this.progress.since) / 1000)}.`);
    } catch (error) {
      this.progress.end(stop.signal.aborted ? "Stopped. No file was saved." : `The backup failed: ${/** @type {Error} */ (error).message}`, true);
    } finally {
      this.button.disabled = false;
    }
  }

  /** Gathers it in pieces that the browser may put on disk. @param {ReadableStream<Uint8Array>} body @param {number} all */
  async receive(body, all) {
    const stream = body.getReader();
    /** @type {any[]} */
    let pieces = [];
    let file = new Blob([]), size = 0, kept = 0;
    for (;;) {
      const { done, value } = await stream.read();
      if (value) pieces.push(value);
      size += value?.length ?? 0;
      if (done || size - kept >= PIECE) {
        file = new Blob([file, ...pieces]);
        pieces = [];
        kept = size;
      }
      if (done) return file;
      this.progress.at(size, all);
    }
  }
}
