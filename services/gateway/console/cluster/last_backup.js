// The state of the automatic backups, in words.
import { timestamp } from "../base/format.js";

/** @param {any} status the response of /status */
export function lastBackupText(status) {
  const backups = status.auto_backups;
  if (!backups) return "Automatic backups are not configured on this node. To set them up, run rqctl init --backup DESTINATION.";
  if (backups.error) return `The state of the automatic backups is unknown: ${backups.error}.`;
  const made = Date.parse(backups.last_backup_time), verified = Date.parse(backups.last_verification_time);
  const restorable = backups.standby ? 0 : backups.continuous?.stored_timestamp;
  const problem = backups.last_proof_error || backups.continuous?.proof_error;
  return [
    made > 0 ? `Last automatic backup: ${timestamp(made)}.` : "No automatic backup is known yet.",
    verified > 0 ? `Last verification: ${timestamp(verified)}.` : "No backup has been verified yet.",
    restorable > 0 ? `The continuous backup reaches ${timestamp(restorable)}.` : "",
    backups.last_error ? `The last attempt failed: ${backups.last_error}.` : "",
    problem ? `This node could not verify its last backup: ${problem}.` : "",
  ].filter(Boolean).join(" ");
}
