import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { api, Once, type Schemas } from "../../../api/client";
import { DONE } from "../../../components/editor/Unsaved";
import { requestOf, selectorOf, type Wanted } from "../../../lib/runs/newRun";
import { rememberCommand } from "./earlier";

/** Starts the run that is entered, and leads to its page. */
export function useStart(wanted: Wanted) {
  const navigate = useNavigate();
  const [once] = useState(() => new Once());
  return useMutation({
    mutationFn: () => {
      const { cluster, nodes } = wanted;
      const body = requestOf(wanted) as Schemas["RunRequest"];
      const [node, ...others] = nodes;
      if (wanted.target === "script") {
        const path = { name: wanted.action };
        return once.ask(["script", body], (header) =>
          api.POST("/api/v1/actions/{name}/run", { params: { path, header }, body: { with: body.with ?? {} } }),
        );
      }
      if (wanted.target === "cluster") {
        return once.ask(["cluster", cluster, body], (header) =>
          api.POST("/api/v1/clusters/{name}/run", { params: { path: { name: cluster }, header }, body }),
        );
      }
      if (wanted.target === "nodes" && node !== undefined && others.length === 0) {
        return once.ask(["node", node, body], (header) =>
          api.POST("/api/v1/nodes/{name}/run", { params: { path: { name: node }, header }, body }),
        );
      }
      const whole = { ...body, ...(wanted.target === "nodes" ? { nodes } : selectorOf(wanted)) };
      return once.ask(whole, (header) => api.POST("/api/v1/nodes/run", { params: { header }, body: whole }));
    },
    // The request may contain secrets.
    gcTime: 0,
    onSuccess: ({ run }) => {
      once.done();
      if (wanted.kind === "command") {
        rememberCommand(wanted.command);
      }
      void navigate(`/runs/${run}`, DONE);
    },
  });
}
