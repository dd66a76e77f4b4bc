import { type Hint, type Hints, withRare } from "./hint";

const ofBucket = (label: string, hint: string): Hint => ({ label, hint, isFor: (plan) => Boolean(plan["bucket"]) });

export const backupPlan: Hints = withRare(["ca", "labels"], {
  cron: { label: "Times (cron)", hint: "Minute, hour, day, month, day of the week. Every day at 03:00: 0 3 * * *" },
  time_zone: "The time zone of the cron times, such as Europe/Madrid. If empty, UTC.",
  every: { label: "Or every", hint: "An interval instead of times. 1h makes a backup on each full hour." },
  keep: "How many of the newest backups are kept.",
  directory: {
    label: "Or directory",
    hint: "An absolute path on the peers. Without a directory and a bucket, backups go to the data directory.",
  },
  bucket: { label: "S3 bucket", hint: "The name of the bucket, without s3://." },
  prefix: ofBucket("Prefix", "What the name of each backup begins with, such as rscaler/."),
  region: ofBucket("Region", "If empty, us-east-1."),
  endpoint_url: ofBucket("Endpoint URL", "Only for a service other than AWS."),
  credentials: ofBucket(
    "Credentials",
    "If empty, the peers use their own credentials, such as the role of their instance. Otherwise JSON with access_key_id and secret_access_key.",
  ),
  ca: ofBucket("Trusted certificates", "In PEM. Needed only if the service has a private certificate."),
});
