import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useParams } from "react-router";
import { ApiError } from "../../api/client";
import type { Stored } from "../../api/dashboards";
import { object } from "../../api/queries";
import { Empty, Head, Loaded } from "../../components/parts";

export const CRUMBS = [{ to: "/dashboards", text: "Dashboards" }];

function isGone(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404;
}

export function NoSuchDashboard({ name }: { name: string }) {
  return (
    <>
      <Head title={name} crumbs={CRUMBS} />
      <Empty title="There is no such dashboard. It may have been deleted.">
        <Link to="/dashboards">All dashboards</Link>
      </Empty>
    </>
  );
}

export function NoRight({ title }: { title: string }) {
  return (
    <>
      <Head title={title} crumbs={CRUMBS} />
      <Empty title="You can see dashboards, but not make this change.">
        You need the role admin for the dashboard's cluster, or for all clusters.
      </Empty>
    </>
  );
}

/** Reads the dashboard that the address names. Once it is read, `children` stay even if it is deleted: they may hold input. */
export function WithStored({
  enabled = true,
  children,
}: {
  enabled?: boolean;
  children: (stored: Stored, isDeleted: boolean) => ReactNode;
}) {
  const { name = "" } = useParams();
  const query = useQuery({ ...object("dashboard", name), enabled });
  if (query.data) {
    return children(query.data as Stored, isGone(query.error));
  }
  return isGone(query.error) ? (
    <NoSuchDashboard name={name} />
  ) : (
    <>
      <Head title={name} crumbs={CRUMBS} />
      <Loaded query={query}>{() => null}</Loaded>
    </>
  );
}
