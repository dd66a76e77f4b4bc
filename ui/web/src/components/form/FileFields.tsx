import { useMay } from "../../api/rights";
import type { Field } from "../../lib/forms/schema";
import { nameOf } from "../../lib/setup/plan";
import { contentOfFile } from "../../lib/uploads";
import { LazyEditor } from "../editor/LazyEditor";
import { FieldError } from "../parts";
import type { FormState } from "./field";
import { SchemaForm } from "./SchemaForm";

export function FileFields({ fields, state }: { fields: Field[]; state: FormState }) {
  const { value, onChange, errors } = state;
  const rest = fields.filter((field) => field.name !== "content" && field.name !== "content_base64");
  const isText = value["content_base64"] === undefined;
  const mayChange = useMay("admin");
  const isHidden = !mayChange && isText && value["content"] === undefined;
  return (
    <>
      <SchemaForm fields={rest} state={state} />
      <div className="stack" style={{ gap: 4 }}>
        <span className="label">Content</span>
        {isHidden ? (
          <p className="quiet">To read this file, you need the role operator for something that uses it.</p>
        ) : isText ? (
          <LazyEditor
            label="Content"
            name={String(value["name"] ?? "")}
            value={String(value["content"] ?? "")}
            onChange={(content) => onChange({ ...value, content })}
          />
        ) : (
          <p className="quiet">
            This file is not text, so it cannot be edited here. Upload another one, or download it under “Versions”.
          </p>
        )}
        <FieldError error={errors.get("/content")} />
        <label className="small">
          <span className="quiet">Or upload a file: </span>
          <input
            type="file"
            onChange={async (event) => {
              const file = event.currentTarget.files?.[0];
              if (!file) {
                return;
              }
              const { content: _c, content_base64: _b, ...kept } = value;
              onChange({ ...kept, name: value["name"] || nameOf(file.name), ...(await contentOfFile(file)) });
            }}
          />
        </label>
      </div>
    </>
  );
}
