import type { Need } from "../plane/rights";
import { ADD_HOSTS, ADD_JVM, ADD_SERVER, ADD_WEBSITE } from "./paths";

export interface Guide {
  to: string;
  text: string;
  /** Other words by which the search finds it. */
  more: string;
  needs: Need;
}

const ADMIN_OF_ALL: Need = ["admin", "everywhere"];

/** The forms that add something to watch, in the order of the menu Add. Each takes the parameter `cluster`. */
export const GUIDES: Guide[] = [
  { to: ADD_HOSTS, text: "Add hosts", more: "import inventory ansible ssh key", needs: ADMIN_OF_ALL },
  { to: ADD_JVM, text: "Add a JVM", more: "java jmx tomcat jolokia", needs: ADMIN_OF_ALL },
  { to: ADD_WEBSITE, text: "Add a website", more: "url probe https uptime certificate port", needs: ADMIN_OF_ALL },
  {
    to: ADD_SERVER,
    text: "Add a database",
    more: "server service db postgresql mysql mariadb redis valkey nginx spring password",
    needs: ["admin", "somewhere"],
  },
];
