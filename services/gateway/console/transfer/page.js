// The page that brings data in and out.
import { h } from "../base/dom.js";
import { may } from "../base/session.js";
import { Backup } from "./backup.js";
import { Load } from "./load.js";

export const transferPage = {
  name: "transfer",
  title: "Load & backup",
  needs: () => (may("load") || may("backup") ? "" : "load"),
  create: () => {
    const backup = may("backup") ? new Backup() : null;
    return {
      element: h("div.transfer", {}, may("load") ? new Load().element : null, backup?.element ?? null),
      shown: () => backup?.showLastBackup(),
    };
  },
};
