// A page that was opened as a file may not load a worker from another file. So render.py embeds the source of the
// search worker here, which is the site's only worker.
if (globalThis.location.protocol === "file:") {
  globalThis.Worker = class extends globalThis.Worker {
    constructor() {
      super(URL.createObjectURL(new Blob(["@WORKER@"], { type: "text/javascript" })));
    }
  };
}
