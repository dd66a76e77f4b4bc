/** The icons of the page, 16 × 16, in the colour of the text. */
const PATHS = {
  overview: "M2.5 8.5h3l2-5 2.5 9 2-4h1.5",
  monitor: "M2.5 2.5v11h11M5 10l2.5-3 2 2 3.5-4.5",
  trigger: "M8.7 2 4 9h3.5L7 14l5-7.5H8.4z",
  run: "M4.5 3v10l8-5z",
  runs: "M2.5 4h11M2.5 8h11M2.5 12h6",
  schedule: "M2.5 4h11v9.5h-11zM2.5 7h11M5.5 2.5v3M10.5 2.5v3",
  job: "M2.5 3v4l3.2-2zM8.5 5h5M2.5 9.5h11M2.5 13h11",
  project: "M2.5 3.5h4L8 5.5h5.5v7h-11z",
  outputs: "M2.5 3.5h11v9h-11zM5 6.5l1.7 1.5L5 9.5M8.5 10h2.5",
  admin: "M2.5 5h6M11.5 5h2M10 3.5v3M2.5 11h2M7.5 11h6M6 9.5v3",
  peers:
    "M8 3.5a1.5 1.5 0 1 0 .01 0M3.5 10a1.5 1.5 0 1 0 .01 0M12.5 10a1.5 1.5 0 1 0 .01 0M7.2 6.3 4.5 10M8.8 6.3l2.7 3.7M5.2 11.5h5.6",
  events: "M8 2.5a5.5 5.5 0 1 0 .01 0M8 5v3.2l2.2 1.3",
  terminal: "M3 4.5 6.5 8 3 11.5M8 12h5",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  search: "M7 2.5a4.5 4.5 0 1 0 .01 0M10.3 10.3l3.2 3.2",
  menu: "M2.5 4.5h11M2.5 8h11M2.5 11.5h11",
  close: "M4 4l8 8M12 4l-8 8",
  plus: "M8 3v10M3 8h10",
  check: "M3 8.5l3.2 3L13 4.5",
  download: "M8 2.5v7.5M5 7.5 8 10.5l3-3M3 13.5h10",
  retry: "M13 8a5 5 0 1 1-1.6-3.7M13.5 2.5v3h-3",
  stop: "M4.5 4.5h7v7h-7z",
  left: "M10 3.5 5.5 8l4.5 4.5",
  right: "M6 3.5 10.5 8 6 12.5",
  user: "M8 2.8a2.6 2.6 0 1 0 .01 0M3 13.5c.4-2.8 2.3-4.2 5-4.2s4.6 1.4 5 4.2",
  trash: "M3 4.5h10M6.5 4.5V3h3v1.5M4.5 4.5l.6 8.5h5.8l.6-8.5",
  jvm: "M3.5 6h7v4a2.5 2.5 0 0 1-2.5 2.5H6A2.5 2.5 0 0 1 3.5 10zM10.5 7h1a1.5 1.5 0 0 1 0 3h-1M5.5 3.8V3M8.5 3.8V3",
  cluster: "M2.5 2.5h4.5v4.5h-4.5zM9 2.5h4.5v4.5h-4.5zM2.5 9h4.5v4.5h-4.5zM9 9h4.5v4.5h-4.5z",
  scaling: "M2.5 13.5v-4h3.7V6h3.6V2.5h3.7v11z",
  rule: "M2.5 4h7M2.5 8h11M2.5 12h4M12 2.5v3M9 10.5v3",
  mute: "M3 6.5v3h2.2L8.5 12V4L5.2 6.5zM11 6.3l2.8 3.4M13.8 6.3 11 9.7",
  key: "M5.5 7.5a2.5 2.5 0 1 0 .01 0M7.3 8.2l5.7-5.7M11 4.5l2 2",
  people:
    "M6 3a2.2 2.2 0 1 0 .01 0M2 13c.3-2.5 1.8-3.7 4-3.7s3.7 1.2 4 3.7M10.5 3.2a2.2 2.2 0 0 1 0 4.2M11.5 9.5c1.5.4 2.3 1.6 2.5 3.5",
  show: "M1.8 8C3.5 5 5.6 3.5 8 3.5S12.5 5 14.2 8c-1.7 3-3.8 4.5-6.2 4.5S3.5 11 1.8 8zM8 6.2a1.8 1.8 0 1 0 .01 0",
  hide: "M1.8 8C3.5 5 5.6 3.5 8 3.5S12.5 5 14.2 8c-1.7 3-3.8 4.5-6.2 4.5S3.5 11 1.8 8zM3 13 13 3",
  node: "M2.5 3h11v4h-11zM2.5 9h11v4h-11zM5 5h.01M5 11h.01",
  dashboard: "M2.5 2.5h4.5v6.5h-4.5zM9 2.5h4.5v2.5h-4.5zM2.5 11h4.5v2.5h-4.5zM9 7h4.5v6.5h-4.5z",
  bell: "M3 11.5h10l-1.3-2V6.2a3.7 3.7 0 0 0-7.4 0v3.3zM6.7 13.7h2.6",
  counter: "M3.5 12.5a5.7 5.7 0 1 1 9 0M8 9.3l2.5-3",
  up: "M3.5 10 8 5.5l4.5 4.5",
  down: "M3.5 6 8 10.5 12.5 6",
  more: "M3.5 7.5a.5 .5 0 1 0 .01 0M8 7.5a.5 .5 0 1 0 .01 0M12.5 7.5a.5 .5 0 1 0 .01 0",
  edit: "M3 13l.6-3L11 2.6 13.4 5 6 12.4zM9.5 4.1l2.4 2.4",
  copy: "M5.5 5.5h8v8h-8zM2.5 10.5v-8h8",
  grip: "M6 3.5v1M10 3.5v1M6 7.5v1M10 7.5v1M6 11.5v1M10 11.5v1",
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name, size = 16 }: { name: IconName; size?: number }) {
  return (
    <svg
      width={size}
      height={size}
      viewBox="0 0 16 16"
      fill="none"
      stroke="currentColor"
      strokeWidth="1.4"
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
    >
      <path d={PATHS[name]} />
    </svg>
  );
}
