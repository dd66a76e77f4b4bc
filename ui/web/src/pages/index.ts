import type { Page } from "../app/page";
import { page as actions } from "./actions/page";
import { page as admin } from "./admin/page";
import { page as clusters } from "./clusters/page";
import { page as control } from "./control/page";
import { page as dashboards } from "./dashboards/page";
import { page as events } from "./events/page";
import { page as fleet } from "./fleet/page";
import { page as hosts } from "./hosts/page";
import { page as incidents } from "./incidents/page";
import { page as jmx } from "./jmx/page";
import { page as jobs } from "./jobs/page";
import { page as monitor } from "./monitor/page";
import { page as notifications } from "./notifications/page";
import { page as outputs } from "./outputs/page";
import { page as peers } from "./peers/page";
import { page as projects } from "./projects/page";
import { page as scaling } from "./scaling/page";
import { page as schedules } from "./schedules/page";
import { page as settings } from "./settings/page";
import { page as setup } from "./setup/page";
import { page as terminals } from "./terminals/page";
import { page as triggers } from "./triggers/page";

/** All pages, in the order of the menu. To add one, create a folder with a `page.ts` and add it here. */
export const PAGES: Page[] = [
  fleet,
  hosts,
  clusters,
  scaling,
  setup,
  jmx,
  incidents,
  triggers,
  notifications,
  dashboards,
  monitor,
  jobs,
  actions,
  schedules,
  projects,
  control,
  terminals,
  peers,
  settings,
  events,
  outputs,
  admin,
];

export const MENU = PAGES.flatMap((page) => page.menu ?? []);
