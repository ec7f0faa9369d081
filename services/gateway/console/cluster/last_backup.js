// The state of the automatic backups, in words.
import { timestamp } from "../base/format.js";

/** @param {any} status the response of /status */
export function lastBackupText(status) {
  const backups = status.auto_backups;
  if (!backups) return "Automatic backups are not configured on this node.";
  if (backups.standby) return "The leader makes the automatic backups. Its console shows the time of the last one.";
  const time = Date.parse(backups.newest_backup_time), restorable = backups.continuous?.stored_timestamp;
  return [
    time > 0 ? `Last automatic backup: ${timestamp(time)}.` : "No automatic backup is known yet.",
    restorable > 0 ? `The continuous backup reaches ${timestamp(restorable)}.` : "",
    backups.last_error ? `The last attempt failed: ${backups.last_error}.` : "",
  ].filter(Boolean).join(" ");
}
