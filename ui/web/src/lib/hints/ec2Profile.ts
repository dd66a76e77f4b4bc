import { type Hints, withRare } from "./hint";

const RARE = [
  "launch_template_version",
  "load_balancers",
  "endpoint_url",
  "on_demand_base",
  "on_demand_fallback",
  "replace_unhealthy",
  "public_ip",
  "role_arn",
  "external_id",
  "metadata_tokens",
  "disks",
  "labels",
];

export const ec2Profile: Hints = withRare(RARE, {
  region: "",
  image_id: { label: "Image (AMI)", hint: "Leave empty if the launch template has one." },
  launch_template:
    "The name or ID of a launch template, if you have one. The other fields of this form override the template.",
  launch_template_version: "If empty, the default version of the template.",
  instance_type: {
    label: "Instance types",
    hint: "Such as t3.small. If the first has no capacity, the next is tried.",
  },
  subnets: "Subnet IDs. Enter several to spread the instances over availability zones.",
  security_groups: "Security group IDs. The groups must let the peers connect over SSH.",
  key_name: {
    label: "Key pair",
    hint: "The name of a key pair in EC2. The SSH profile of the hosts needs the matching private key.",
  },
  instance_profile: {
    label: "IAM instance profile",
    hint: "A name or an ARN. Needed only if the instances need rights in AWS.",
  },
  address: {
    hint: "Choose a public address if the peers are outside the instances' network.",
    options: {
      "private-ip": "private IP address",
      "public-ip": "public IP address",
      "private-dns": "private DNS name",
      "public-dns": "public DNS name",
    },
  },
  load_balancers: {
    label: "Classic load balancers",
    hint: "The names of the load balancers with which new hosts are registered.",
  },
  target_groups: "The ARNs of the target groups with which new hosts are registered.",
  endpoint_url: "Only for other clouds with the API of EC2.",
  spot: { label: "Spot instances", hint: "They are cheaper, but AWS can take them away at any time." },
  on_demand_base: {
    label: "On-demand base",
    hint: "With spot instances: this many hosts of each cluster are still on-demand instances.",
  },
  on_demand_fallback: {
    label: "Fall back to on-demand",
    hint: "With spot instances: launch on demand if there is no spot capacity.",
  },
  replace_unhealthy: {
    label: "Replace unhealthy hosts after",
    hint: "How long a load balancer must find a host unhealthy, such as 5m. If empty, never.",
  },
  public_ip: {
    label: "Public IP address",
    hint: "By default, yes if the address above is a public one. Otherwise the launch template or the subnet decides.",
    options: { true: "yes", false: "no" },
  },
  role_arn: { label: "IAM role to assume", hint: "The ARN of a role, for example in another account." },
  external_id: { label: "External ID", hint: "Only if the trust policy of the role asks for one." },
  metadata_tokens: {
    label: "Require IMDSv2",
    hint: "Protects the credentials of the instances. Turn this off only for old software that needs it.",
  },
  tags: "For the instances and their disks, such as team=shop.",
  credentials:
    "Best left empty, so that the peers use their own credentials, such as the role of their instance. Otherwise JSON with access_key_id and secret_access_key.",
  user_data:
    "A script or cloud-init configuration for the first start. {{node}} and {{cluster}} stand for the names of the host and its cluster.",
  disks: "Only if the disks of the image are not enough.",
  "disks.device": "",
  "disks.size_gib": "",
  "disks.encrypted": "",
  "disks.volume_type": "Such as gp3.",
  "disks.kms_key": { label: "KMS key", hint: "For an encrypted disk. If empty, the default key.", isRare: true },
  "disks.iops": { label: "IOPS", hint: "Needed for io1 and io2, possible for gp3.", isRare: true },
  "disks.throughput": { label: "Throughput (MiB/s)", hint: "Only for gp3.", isRare: true },
});
