import { Textarea } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { variablesIn, variablesText } from "../../lib/forms/variables";
import { MONO, type Part, useField } from "./field";

/** The input for variables that keep their types. */
export function Variables(part: Part) {
  const { value, set, common } = useField(part);
  const [typed, setTyped] = useState("");
  const yaml = useQuery({
    queryKey: ["yaml"],
    queryFn: () => import("yaml"),
    staleTime: Number.POSITIVE_INFINITY,
  }).data;
  return (
    <Textarea
      {...common}
      placeholder={"workers: 4\nports: [80, 443]"}
      autosize
      minRows={2}
      maxRows={16}
      spellCheck={false}
      styles={MONO}
      disabled={!yaml}
      value={yaml ? variablesText(yaml, value, typed) : ""}
      onChange={({ currentTarget: { value: text } }) => {
        setTyped(text);
        set(yaml && variablesIn(yaml, text));
      }}
    />
  );
}
